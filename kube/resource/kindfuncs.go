package resource

import (
	"reflect"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// A kindFuncs is the part of a [Kind] that depends on the Go type of its objects. P is a pointer to that type. Only
// validate is required.
type kindFuncs[P metav1.Object] struct {
	// fields returns the verdict on each field.
	fields func() []Field
	// complete sets fields that follow from other fields, before an object is stored. Stored objects stay as they are.
	complete func(P)
	// validate reports values that are not allowed. [Decode] refuses an object with such a value.
	validate func(P, *problems)
	// mistakes reports rules that can match nothing; see [Document.Mistakes].
	mistakes func(P, *problems)
	// warn adds warnings to the mistakes of a stored object; see [WithMistakes].
	warn func(o P, p *problems, check func(pattern string) error)
	// references returns the Secrets and ConfigMaps that the object names; see [Kind.References].
	references func(P) []Reference
	// initial returns the default object; see [Kind.Default]. A [Kind.Single] kind must have one.
	initial func(ephemeral bool) ([]byte, error)

	// A kind with secret values must set all three.
	hide       func(P)                 // replaces the values with [Hidden]
	unhide     func(o, stored P) error // replaces [Hidden] in o with the stored values
	hideChange func(*Change)           // hides the values of a change, if its field is a secret

	object reflect.Type // the type that P points to; set by kindFuncsOf
}

// kindFuncsOf returns f for objects of any type, so that one table can have all kinds. The functions of the result must
// be called with objects from [Kind.empty].
func kindFuncsOf[P metav1.Object](f kindFuncs[P]) *kindFuncs[metav1.Object] {
	all := &kindFuncs[metav1.Object]{
		fields: f.fields, initial: f.initial, hideChange: f.hideChange, object: reflect.TypeFor[P]().Elem(),
		validate: func(o metav1.Object, p *problems) { f.validate(o.(P), p) },
	}
	if f.complete != nil {
		all.complete = func(o metav1.Object) { f.complete(o.(P)) }
	}
	if f.mistakes != nil {
		all.mistakes = func(o metav1.Object, p *problems) { f.mistakes(o.(P), p) }
	}
	if f.warn != nil {
		all.warn = func(o metav1.Object, p *problems, check func(pattern string) error) { f.warn(o.(P), p, check) }
	}
	if f.references != nil {
		all.references = func(o metav1.Object) []Reference { return f.references(o.(P)) }
	}
	if f.hide != nil {
		all.hide = func(o metav1.Object) { f.hide(o.(P)) }
	}
	if f.unhide != nil {
		all.unhide = func(o, stored metav1.Object) error { return f.unhide(o.(P), stored.(P)) }
	}
	return all
}

// empty returns a new object of the kind.
func (k Kind) empty() metav1.Object { return reflect.New(k.funcs.object).Interface().(metav1.Object) }
