package sqlite

// recordHeaderMax limits the list of types in a row, in bytes. Each byte may become a value.
const recordHeaderMax = 4096

// A Row is a row of a table.
type Row struct {
	// ID is the row ID. It stands for a column that is an INTEGER PRIMARY KEY, whose own value is nil.
	ID     int64
	values []any
}

// Value returns the value of a column: an int64, a string or a []byte. It returns nil for NULL, for a floating-point
// number, and for a column that was added after the row.
func (r Row) Value(column int) any {
	if column < len(r.values) {
		return r.values[column]
	}
	return nil
}

// parseRecord returns the values of a row. A record has the size of its header, the serial types, and then the data.
func parseRecord(record []byte) (values []any, err error) {
	headerBytes, rest, ok := varint(record)
	start := int64(len(record) - len(rest))
	if !ok || headerBytes < start || headerBytes > int64(min(len(record), recordHeaderMax)) {
		return nil, ErrCorrupt
	}
	types, data := record[start:headerBytes], record[headerBytes:]
	for len(types) > 0 {
		var serialType int64
		if serialType, types, ok = varint(types); !ok || serialType < 0 {
			return nil, ErrCorrupt
		}
		size := (serialType - 12) / 2 // of a text or a blob
		if serialType < 12 {
			size = [12]int64{0, 1, 2, 3, 4, 6, 8, 8}[serialType]
		}
		if size > int64(len(data)) {
			return nil, ErrCorrupt
		}
		values = append(values, parseValue(serialType, data[:size]))
		data = data[size:]
	}
	return values, nil
}

func parseValue(serialType int64, data []byte) any {
	switch {
	case serialType >= 1 && serialType <= 6:
		n := int64(int8(data[0])) // extends the sign
		for _, b := range data[1:] {
			n = n<<8 | int64(b)
		}
		return n
	case serialType == 8, serialType == 9: // the constants 0 and 1
		return serialType - 8
	case serialType < 12:
		return nil
	case serialType%2 == 1:
		return string(data)
	}
	return data
}

// varint cuts a number of 1 to 9 bytes off b. ok is false if b ends within the number.
func varint(b []byte) (n int64, rest []byte, ok bool) {
	for i, c := range b {
		if i == 8 {
			return n<<8 | int64(c), b[i+1:], true
		}
		n = n<<7 | int64(c&0x7f)
		if c < 0x80 {
			return n, b[i+1:], true
		}
	}
	return 0, nil, false
}
