package cmdutil

import "reflect"

// withLists returns v with each nil slice replaced by an empty one, at any depth. JSON then has [] instead of null,
// because programs that iterate over a list do not expect null.
func withLists(v any) any {
	if v == nil {
		return nil
	}
	own := reflect.New(reflect.TypeOf(v)).Elem()
	own.Set(reflect.ValueOf(v))
	fillLists(own)
	return own.Interface()
}

// fillSlice is [fillLists] for a slice.
func fillSlice(v reflect.Value) {
	if v.Type().Elem().Kind() == reflect.Uint8 { // bytes or raw JSON, not a list
		return
	}
	if v.IsNil() {
		v.Set(reflect.MakeSlice(v.Type(), 0, 0))
	}
	for i := range v.Len() {
		fillLists(v.Index(i))
	}
}

// fillLists replaces the nil slices in v, which must be settable.
func fillLists(v reflect.Value) {
	switch v.Kind() { //nolint:exhaustive // the rest has no lists
	case reflect.Pointer:
		if !v.IsNil() {
			fillLists(v.Elem())
		}
	case reflect.Interface:
		if !v.IsNil() {
			v.Set(reflect.ValueOf(withLists(v.Interface())))
		}
	case reflect.Slice:
		fillSlice(v)
	case reflect.Map:
		for _, key := range v.MapKeys() {
			value := reflect.New(v.Type().Elem()).Elem()
			value.Set(v.MapIndex(key))
			fillLists(value)
			v.SetMapIndex(key, value)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				fillLists(v.Field(i))
			}
		}
	}
}
