package results

const blockBytes, blockSlots = 4096, 64

// A blockCache has some blocks of each table. It saves system calls for a reader of many neighbouring rows.
type blockCache [tables][blockSlots]*block

type block struct {
	start int64 // in the file
	data  []byte
}

// readAt fills to with a part of a table. c may be nil.
func (c *blockCache) readAt(s *Segment, t table, to []byte, offset int64) error {
	start := offset - offset%blockBytes
	end := min(start+blockBytes, s.sizes[t])
	if c == nil || offset+int64(len(to)) > end {
		_, err := s.files[t].ReadAt(to, offset)
		return err
	}

	slot := start / blockBytes % blockSlots
	if c[t][slot] == nil {
		c[t][slot] = &block{start: -1, data: make([]byte, blockBytes)}
	}
	b := c[t][slot]
	if b.start != start {
		if _, err := s.files[t].ReadAt(b.data[:end-start], start); err != nil {
			c[t][slot] = nil
			return err
		}
		b.start = start
	}
	copy(to, b.data[offset-start:])
	return nil
}
