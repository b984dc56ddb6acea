package delta

// A rangeCoder is a binary range coder with adaptive probabilities. The same code drives it in both directions:
// [rangeCoder.bit] returns the bit that it was given when it writes, and the bit that it reads when it reads. So a
// writer and a reader cannot disagree about the model.
type rangeCoder struct {
	reading bool
	span    uint32

	// Only the writer uses these.
	low   uint64
	carry byte
	held  int
	out   []byte

	// Only the reader uses these.
	code uint32
	in   []byte
	over int // how many bytes were read beyond the end
}

// A probability is the probability of a zero, of 65536.
type probability uint16

const even probability = 1 << 15

func (c *rangeCoder) startWriting() { *c = rangeCoder{span: 1<<32 - 1, held: 1, out: c.out[:0]} }

func (c *rangeCoder) startReading(in []byte) {
	*c = rangeCoder{reading: true, span: 1<<32 - 1, in: in}
	for range 5 {
		c.code = c.code<<8 | uint32(c.next())
	}
}

func (c *rangeCoder) next() byte {
	if len(c.in) == 0 {
		c.over++
		return 0
	}
	b := c.in[0]
	c.in = c.in[1:]
	return b
}

// bit codes one bit, and adapts its probability.
func (c *rangeCoder) bit(p *probability, b int) int {
	bound := (c.span >> 16) * uint32(*p)
	if c.reading {
		b = 0
		if c.code >= bound {
			b = 1
		}
	}
	if b == 0 {
		c.span = bound
		*p += (1<<16 - 1 - *p) >> 5
	} else {
		if c.reading {
			c.code -= bound
		} else {
			c.low += uint64(bound)
		}
		c.span -= bound
		*p -= (*p - 31) >> 5
	}
	for c.span < 1<<24 {
		c.span <<= 8
		if c.reading {
			c.code = c.code<<8 | uint32(c.next())
		} else {
			c.shift()
		}
	}
	return b
}

// shift writes the highest byte, unless a carry may still change it.
func (c *rangeCoder) shift() {
	if c.low < 0xff<<24 || c.low >= 1<<32 {
		for ; c.held > 0; c.held-- {
			c.out = append(c.out, c.carry+byte(c.low>>32))
			c.carry = 0xff
		}
		c.carry = byte(c.low >> 24)
	}
	c.held++
	c.low = c.low << 8 & (1<<32 - 1)
}

// finish returns what was written.
func (c *rangeCoder) finish() []byte {
	for range 5 {
		c.shift()
	}
	return c.out
}

// bits codes the low n bits of v, the highest first, with a tree of 1<<n probabilities.
func (c *rangeCoder) bits(tree []probability, n, v int) int {
	at := 1
	for i := n - 1; i >= 0; i-- {
		at = at<<1 | c.bit(&tree[at], v>>i&1)
	}
	return at - 1<<n
}

// A numberModel has the probabilities of a number of any size: first of its length in bits, then of its highest bits.
type numberModel struct {
	length [64]probability
	high   [32][4]probability
}

// number codes v, which must be less than 1<<31.
func (c *rangeCoder) number(m *numberModel, v int) int {
	n := 0
	for x := v + 1; x > 1; x >>= 1 {
		n++
	}
	n = c.bits(m.length[:], 5, n)
	x, at := 1, 1
	for i := n - 1; i >= 0; i-- {
		b := (v + 1) >> i & 1
		if n-i <= 2 {
			b = c.bit(&m.high[n][at], b)
			at = at<<1 | b
			at &= 3
		} else {
			half := even
			b = c.bit(&half, b)
		}
		x = x<<1 | b
	}
	return x - 1
}

// fill sets all probabilities to even.
func fill(p []probability) {
	for i := range p {
		p[i] = even
	}
}

func (m *numberModel) reset() {
	fill(m.length[:])
	for i := range m.high {
		fill(m.high[i][:])
	}
}

// adapt moves a probability towards a bit, more slowly than [rangeCoder.bit] does.
func (p *probability) adapt(b int) {
	if b == 0 {
		*p += (1<<16 - 1 - *p) >> 7
	} else {
		*p -= *p >> 7 // never reaches 0
	}
}

// slowBit is like bit, but adapts slowly.
func (c *rangeCoder) slowBit(p *probability, b int) int {
	now := *p
	b = c.bit(&now, b)
	p.adapt(b)
	return b
}
