package delta

import "slices"

// A tokenModel codes tokens: the writer knows them, and the reader learns them. Both know the content, and the old
// layer.
type tokenModel struct {
	rangeCoder
	matchFinder
	old     *oldLayer
	cursor  cursor
	content []byte // of the new layer, as far as it is known
	base    int64  // where it begins
	at      int64  // of the next token
	parts   []segment

	steady int    // how many tokens in a row were as in the old layer
	trust  [2]int // how often old tokens and the search were right lately
	hits   int    // which tokens were as in the old layer; the lowest bit is the last
	past   int    // which predictions were right; the lowest bit is the last

	all     [2]probability
	kept    [5][2][64]probability // that the old token is right; see oldIsRight
	stale   probability           // the same, if its match has changed
	run     numberModel
	right   [5][4][64]probability // by what was predicted: a literal, or how long a match
	second  [2][64]probability
	literal [4]probability
	near    [2][3]probability
	dist    [2][32]probability
	full    [4]probability
	length  [256]probability
}

// steadyMin is how many tokens must be as in the old layer until only the lengths of such runs are coded.
const steadyMin = 16

// noToken is neither a literal nor a match.
const noToken token = matchBit

// sure is the probability from which on the old token is coded without a search. For PostgreSQL, 95 % save two of five
// searches and cost 1.6 % more bytes (BenchmarkPair).
const sure probability = 95 << 16 / 100

func newModel(old *oldLayer, m matchParams) *tokenModel {
	t := &tokenModel{old: old, stale: even}
	t.reset(m)
	for _, p := range [][]probability{
		t.all[:], t.second[0][:], t.second[1][:], t.literal[:], t.near[0][:], t.near[1][:], t.dist[0][:], t.dist[1][:],
		t.full[:], t.length[:],
	} {
		fill(p)
	}
	for i := range t.right {
		for j := range t.right[i] {
			fill(t.right[i][j][:])
		}
	}
	for i := range t.kept {
		fill(t.kept[i][0][:])
		fill(t.kept[i][1][:])
	}
	t.run.reset()
	return t
}

// shift returns where the old content of the next token is, and up to which place this is so.
func (m *tokenModel) shift() (int64, int64) {
	for len(m.parts) > 0 && m.parts[0].end <= m.at {
		m.parts = m.parts[1:]
	}
	if len(m.parts) == 0 {
		return none, m.at
	}
	return m.parts[0].shift, m.parts[0].end
}

// extend adds the parts of a frame, and sets the content.
func (m *tokenModel) extend(parts []segment, content []byte, base int64) {
	m.shift() // drops the parts that have ended
	m.parts = slices.Concat(m.parts, parts)
	m.content = content
	m.base = base
}

// tokens codes the tokens of a block. The writer reads them from t, and the reader stores them there.
func (m *tokenModel) tokens(t []token) error {
	for len(t) > 0 {
		old, end, err := m.oldTokens()
		if err != nil {
			return err
		}
		n := 1
		switch {
		case m.steady < steadyMin || len(old) == 0:
			t[0], err = m.token(t[0], old)
			m.at += int64(t[0].length())
		case m.reading:
			n, err = m.readRun(t, old[:min(len(old), len(t))])
		default:
			n = m.writeRun(t, old[:min(len(old), len(t))], end)
		}
		if err != nil {
			return err
		}
		t = t[n:]
	}
	return nil
}

// oldTokens returns the tokens of the old layer from the present place on, if one begins there. end is where the
// present part ends.
func (m *tokenModel) oldTokens() (old []token, end int64, err error) {
	shift, end := m.shift()
	if shift == none {
		return nil, end, nil
	}
	if found, err := m.cursor.seek(m.old, m.at+shift); !found {
		return nil, end, err
	}
	return m.cursor.tokens[m.cursor.token:], end, nil
}

// runLength codes how many of most tokens are as in the old layer.
func (m *tokenModel) runLength(n, most int) int {
	if m.bit(&m.all[0], btoi(n < most)) == 0 {
		return most
	}
	m.steady = 0
	return m.number(&m.run, n)
}

// writeRun writes how many tokens of t are the old ones, and returns that number. Literals may have other values.
func (m *tokenModel) writeRun(t, old []token, end int64) (n int) {
	size := 0
	for n < len(old) && int64(size) < end-m.at && old[n]&old[n].mask() == t[n]&t[n].mask() {
		size += t[n].length()
		n++
	}
	m.at += int64(size)
	m.cursor.skip(n, size)
	return m.runLength(n, len(old))
}

// readRun stores the tokens of a run in t, and returns their number.
func (m *tokenModel) readRun(t, old []token) (int, error) {
	n := m.runLength(0, len(old))
	if n > len(old) {
		return 0, ErrDamaged
	}
	content := m.content[min(int(m.at-m.base), len(m.content)):]
	size := 0
	t = t[:n]
	for i, o := range old[:n] {
		if o.gap() || uint(size) >= uint(len(content)) {
			return 0, ErrDamaged
		}
		t[i] = o&o.mask() | token(content[size])&^o.mask()
		size += o.length()
	}
	m.at += int64(size)
	m.cursor.skip(n, size)
	return n, nil
}

// token codes one token. olds begins with the token of the old layer at this place, or is empty.
//
// The search takes most of the time. So it is left out where the old token was nearly always right in like cases.
func (m *tokenModel) token(is token, olds []token) (_ token, err error) {
	if m.at >= m.base+int64(len(m.content)) {
		return 0, ErrDamaged
	}
	if len(olds) == 0 {
		m.steady, m.hits = 0, m.hits<<1
		return m.predicted(is, noToken)
	}
	old := olds[0]
	if old.literal() {
		old = token(m.content[m.at-m.base])
	}
	switch p := m.oldIsRight(old); {
	case *p < sure:
		is, err = m.predicted(is, old)
		p.adapt(btoi(is != old))
	case m.slowBit(p, btoi(is != old)) == 0:
		is = old
	default:
		is, err = m.predicted(is, noToken)
	}
	m.hits = m.hits<<1 | btoi(is == old)
	if is == old {
		m.steady++
		m.cursor.skip(1, old.length())
	} else {
		m.steady = 0
	}
	return is, err
}

// oldIsRight returns the probability that the old token is right. It depends on whether its match is still as long, on
// whether the content is still the same, and on the last tokens.
func (m *tokenModel) oldIsRight(old token) *probability {
	i, n := int(m.at-m.base), old.length()
	here := m.content[i:min(len(m.content), i+n+4)]
	was := m.cursor.content[m.cursor.at:]
	if !old.literal() && (old.distance() > i || common(m.content[i-old.distance():], here) != min(n, len(here))) {
		return &m.stale
	}
	same := len(was) >= len(here) && common(was, here) == len(here)
	return &m.kept[class(old)][btoi(same)][m.hits&63]
}

// predicted codes a token with the help of the search, and of the old token if there is one.
func (m *tokenModel) predicted(is, old token) (_ token, err error) {
	guess := m.matchFinder.next(m.content, m.base, m.at)
	first := guess
	second := guess
	state := 0
	order := 0
	switch {
	case old == noToken:
	case old == guess:
		state = 1
	case m.trust[0] > m.trust[1]:
		first = old
		state = 2
		order = 1
	default:
		second, state = old, 3
	}
	wrong := m.bit(&m.right[class(first)][state][m.past&63], btoi(is != first))
	m.past = m.past<<1 | wrong
	switch {
	case wrong == 0:
		is = first
	case first != second && m.bit(&m.second[order][m.past>>1&63], btoi(is != second)) == 0:
		is = second
	default:
		is, err = m.explicit(is, first)
	}
	if state > 1 {
		m.trust[0] += btoi(is == old)*64 - m.trust[0]>>4
		m.trust[1] += btoi(is == guess)*64 - m.trust[1]>>4
	}
	return is, err
}

// class returns 0 for a literal, and more for longer matches.
func class(t token) int {
	switch n := t.length(); {
	case n < 4:
		return btoi(n > 1)
	case n < 6:
		return 2
	case n < 12:
		return 3
	}
	return 4
}

// explicit codes a token that was not predicted.
func (m *tokenModel) explicit(is, wrong token) (token, error) {
	here := m.content[m.at-m.base:]
	if !wrong.literal() && m.bit(&m.literal[0], btoi(!is.literal())) == 0 {
		return token(here[0]), nil
	}
	d := m.distance(is.distance(), wrong)
	if d > distanceMax || int64(d) > m.at-m.base {
		return 0, ErrDamaged
	}
	// A match is nearly always as long as it can be.
	longest := common(m.content[m.at-m.base-int64(d):], here[:min(len(here), lengthMax)])
	if longest >= lengthMin && m.bit(&m.full[0], btoi(is.length() != longest)) == 0 {
		return match(longest, d), nil
	}
	return match(lengthMin+m.bits(m.length[:], 8, is.length()-lengthMin), d), nil
}

// distance codes the distance of a match that was not predicted.
func (m *tokenModel) distance(d int, wrong token) int {
	context := btoi(wrong.literal())
	for i, near := range m.nearest(m.content, m.base, m.at) {
		if near == 0 || near == wrong.distance() && !wrong.literal() {
			continue
		}
		if m.bit(&m.near[context][i], btoi(d != near)) == 0 {
			return near
		}
	}
	s := m.bits(m.dist[context][:], 5, distSymbol(d))
	base, rest := distBase(s), 0
	for i := int(distExtra(s)) - 1; i >= 0; i-- {
		half := even
		rest = rest<<1 | m.bit(&half, (d-base)>>i&1)
	}
	return base + rest
}
