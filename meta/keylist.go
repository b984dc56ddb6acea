package meta

// A keyList has keys in little more memory than their bytes. The zero value is empty.
type keyList struct {
	packed []packer // one for each command
	length int64
}

func (l *keyList) add(key []byte) {
	if l.length%batch == 0 {
		l.packed = append(l.packed, packer{})
	}
	l.packed[len(l.packed)-1].string(string(key))
	l.length++
}

// batches yields the keys in their order, as many at a time as one command takes.
func (l *keyList) batches(yield func([][]byte) bool) {
	for _, p := range l.packed {
		var keys [][]byte
		for u := (unpacker{b: p.b}); len(u.b) > 0; {
			keys = append(keys, u.bytes(u.uint()))
		}
		if !yield(keys) {
			return
		}
	}
}
