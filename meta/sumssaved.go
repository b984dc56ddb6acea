package meta

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"os"
	"path/filepath"
	"time"
)

// sumsName is the file that has the sums for the next start, so that they need not be counted again. It is written at a
// clean stop, and while nothing changes. A start uses it only if its end matches CURRENT. The format:
//
//	sums of repositories and namespaces · facts of ids · sumsVersion u8 · the content of CURRENT
//
// The first two parts begin with their length u64 and their CRC-32C u32. Lists of repositories need only the first.
// Each CRC is XORed with that of the stamp, so that a zeroed part or one of an older file does not match.
const (
	sumsName = "sums" + tempSuffix
	partHead = 8 + 4
)

// sumsVersion must change with the format, and with the meaning of any sum.
const sumsVersion = 2

// sumsStamp identifies the state to which saved sums belong. It is the end of the file, so an incomplete file has none.
func sumsStamp(current []byte) []byte { return append([]byte{sumsVersion}, current...) }

// findSums opens the saved sums if they belong to the state that current describes. Otherwise it returns nil.
func findSums(dir string, current []byte) *os.File {
	f, err := os.Open(filepath.Join(dir, sumsName))
	if err != nil {
		return nil
	}
	want := sumsStamp(current)
	got := make([]byte, len(want))
	info, err := f.Stat()
	if err == nil {
		_, err = f.ReadAt(got, info.Size()-int64(len(got)))
	}
	if err != nil || !bytes.Equal(got, want) {
		_ = f.Close()
		return nil
	}
	return f
}

// load reads the saved sums, if there are any: the facts of ids only if all is set. If that fails, the next read counts
// the sums. The caller holds mu.
func (c *sumsCache) load(all bool) {
	if c.saved == nil {
		return
	}
	if c.now == nil {
		b, err := readPart(c.saved, 0, c.seed)
		if err != nil {
			c.discard()
			return
		}
		c.now = unpackSums(b)
		c.rest = int64(partHead + len(b))
	}
	if !all {
		return
	}
	b, err := readPart(c.saved, c.rest, c.seed)
	if err != nil {
		c.now = nil
		c.discard()
		return
	}
	c.now.unpackIDs(b)
	c.forget()
}

// discard removes a damaged file. The caller holds mu.
func (c *sumsCache) discard() {
	_ = os.Remove(c.saved.Name()) // if this fails, the next start also finds the damage
	c.forget()
}

// readPart returns the part that begins at an offset.
func readPart(f *os.File, at int64, seed uint32) ([]byte, error) {
	var head [partHead]byte
	info, err := f.Stat()
	if err == nil {
		_, err = f.ReadAt(head[:], at)
	}
	n := binary.BigEndian.Uint64(head[:])
	if err != nil || n > uint64(info.Size()) {
		return nil, errors.Join(err, ErrCorrupt)
	}
	b := make([]byte, n)
	if _, err = f.ReadAt(b, at+partHead); err == nil && checksum(b)^seed != binary.BigEndian.Uint32(head[8:]) {
		err = ErrCorrupt
	}
	return b, err
}

// appendPart appends a part to b, which pack writes.
func appendPart(b []byte, seed uint32, pack func(*packer)) []byte {
	at := len(b)
	p := packer{append(b, make([]byte, partHead)...)}
	pack(&p)
	part := p.b[at+partHead:]
	binary.BigEndian.PutUint64(p.b[at:], uint64(len(part)))
	binary.BigEndian.PutUint32(p.b[at+8:], checksum(part)^seed)
	return p.b
}

func checksum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

// forget closes the file of the saved sums. The caller holds mu.
func (c *sumsCache) forget() {
	if c.saved != nil {
		_ = c.saved.Close()
		c.saved = nil
	}
}

// saveSums saves the sums for the next start, if they are not saved yet and the state is durable. It returns the number
// of bytes that it wrote. The caller holds saving.
func (db *DB) saveSums() (int, error) {
	current, err := os.ReadFile(filepath.Join(db.cfg.Dir, currentName))
	if err != nil {
		return 0, err
	}
	if f := findSums(db.cfg.Dir, current); f != nil {
		return 0, f.Close()
	}
	b := db.packSums(checksum(sumsStamp(current)))
	if b == nil {
		return 0, nil
	}
	path := filepath.Join(db.cfg.Dir, sumsName)
	if err := os.WriteFile(path, append(b, sumsStamp(current)...), 0o600); err != nil {
		return 0, errors.Join(err, os.Remove(path))
	}
	return len(b), nil
}

// packSums returns the sums of the durable state. It returns nil if they are not counted, or if there is a newer state.
func (db *DB) packSums(seed uint32) []byte {
	db.writing.Lock()
	defer db.writing.Unlock()
	k := &db.sums
	k.mu.Lock()
	defer k.mu.Unlock()
	if db.dirty.Load() > 0 {
		return nil
	}
	k.load(true)
	if k.now == nil {
		return nil
	}
	b := make([]byte, 0, 64*len(k.now.repos)+256*len(k.now.pages.packed)) // about as long as it will be
	return appendPart(appendPart(b, seed, k.now.pack), seed, k.now.packIDs)
}

// An idleSaver saves the sums while nothing changes, so that a start after a crash mostly finds them, too.
type idleSaver struct {
	index uint64    // durable at the last checkpoint
	since time.Time // when index has changed
	quiet int       // checkpoints since index has changed
	next  time.Time // earliest time of the next save
}

const (
	quietCheckpoints = 5        // before each save
	savedPerSecond   = 10 << 10 // bytes on average: many sums are saved seldom, because flash disks wear out
)

// checkpointed is called after each checkpoint.
func (i *idleSaver) checkpointed(db *DB) {
	if index, _ := db.Durable(); index != i.index {
		i.index, i.quiet = index, 0
		i.since = time.Now()
	}
	if i.quiet++; i.quiet%quietCheckpoints != 0 || time.Now().Before(i.next) {
		return
	}
	db.saving.Lock()
	defer db.saving.Unlock()
	n, err := db.saveSums()
	if err != nil {
		db.log.Debug("cannot save sums of repositories", "err", err)
	}
	i.next = time.Now().Add(time.Duration(n) * time.Second / savedPerSecond)
}

// pack encodes the sums of repositories and namespaces.
func (s *usageSums) pack(p *packer) {
	s.order()
	for _, bytes := range s.disk {
		p.uint(uint64(bytes))
	}
	for _, all := range [][]*usageSum{s.byName, s.bySize} { // a repository needs its namespace
		p.uint(uint64(len(all)))
		for _, u := range all {
			u.pack(p)
		}
	}
}

// unpackSums is the inverse of pack. The checksum was right, so b has what pack wrote.
func unpackSums(b []byte) *usageSums {
	s, u := newSums(), unpacker{b: b}
	for n := range s.disk {
		s.disk[n] = int64(u.uint())
	}
	s.byName = unpackEach(&u)
	for _, space := range s.byName {
		s.spaces[space.name] = space
	}
	s.bySize = unpackEach(&u)
	s.repos = make(map[repoID]*usageSum, len(s.bySize))
	for _, r := range s.bySize {
		r.space = s.spaces[RepoName(r.name).Namespace()]
		r.placed = r.bytes
		s.repos[r.repo] = r
	}
	return s
}

// packIDs encodes the facts of ids.
func (s *usageSums) packIDs(p *packer) {
	p.uint(uint64(len(s.shared)))
	for i, by := range s.shared {
		p.uint(uint64(i))
		p.uint(uint64(len(by.repos)))
		for _, u := range by.repos {
			p.uint(uint64(u.repo))
			p.uint(uint64(u.count))
		}
		p.uint(uint64(len(by.spaces)))
		for _, u := range by.spaces {
			p.string(u.name)
			p.uint(uint64(u.count))
		}
	}
	pages := s.pages.all()
	p.uint(uint64(len(pages)))
	for key, page := range pages {
		p.uint(key)
		p.uint(uint64(len(page)))
		p.raw(page)
	}
}

// unpackIDs is the inverse of packIDs. The pages stay in b.
func (s *usageSums) unpackIDs(b []byte) {
	u := unpacker{b: b}
	for range u.uint() {
		i, by := id(u.uint()), &sharedRefs{}
		by.repos = make([]sharedRef, u.uint())
		for n := range by.repos {
			by.repos[n] = sharedRef{s.repos[repoID(u.uint())], uint32(u.uint())}
		}
		by.spaces = make([]sharedRef, u.uint())
		for n := range by.spaces {
			by.spaces[n] = sharedRef{s.spaces[u.string()], uint32(u.uint())}
		}
		s.shared[i] = by
	}
	n := u.uint()
	s.pages.packed = make(map[uint64][]byte, n)
	for range n {
		key := u.uint()
		s.pages.packed[key] = u.bytes(u.uint())
	}
}

func (u *usageSum) pack(p *packer) {
	p.string(u.name)
	p.string(u.last.actor)
	stale := uint64(0)
	if u.stale {
		stale = 1
	}
	p.uint(stale)
	p.uint(uint64(u.repo))
	for _, n := range u.numbers() {
		p.uint(uint64(*n))
	}
}

// unpackEach returns a list of packed sums.
func unpackEach(u *unpacker) []*usageSum {
	all := make([]usageSum, u.uint())
	list := make([]*usageSum, len(all))
	actor := "" // mostly the same
	for n := range all {
		s := &all[n]
		s.name = u.string()
		if a := u.bytes(u.uint()); string(a) != actor {
			actor = string(a)
		}
		s.last.actor = actor
		s.stale = u.uint() == 1
		s.repo = repoID(u.uint())
		for _, n := range s.numbers() {
			*n = int64(u.uint())
		}
		list[n] = s
	}
	return list
}

// numbers returns the facts that are packed as numbers.
func (u *usageSum) numbers() [8]*int64 {
	return [...]*int64{
		&u.repositories, &u.tags, &u.manifests, &u.bytes, &u.own, &u.last.time, &u.pulls.last, &u.pulls.count,
	}
}
