package meta

// idsPerPage is how many ids a page has. Ids that follow one another come from the same pushes, so nearly all of a page
// belongs to few repositories, and is needed at the same time.
const idsPerPage = 64

// An idPage has the facts of some ids that follow one another.
type idPage struct {
	size  [idsPerPage]int64
	repo  [idsPerPage]repoID // the one that refers to it
	count [idsPerPage]uint32 // of its manifests that do; isShared: see usageSums.shared
	kind  [idsPerPage]blobKind
}

const isShared = ^uint32(0)

// idPages keeps pages packed, in some 3 bytes for each id, and unpacks those that are in use.
type idPages struct {
	packed map[uint64][]byte // by 1+id/idsPerPage
	open   [256]openPage     // the place of a page is its key, modulo the length
}

type openPage struct {
	idPage
	key     uint64 // 0: none
	changed bool
}

// at returns the page of i and the place of i on it, until the next call. If change is set, the caller may write there.
func (p *idPages) at(i id, change bool) (page *idPage, n int) {
	key := 1 + uint64(i)/idsPerPage
	o := &p.open[key%uint64(len(p.open))]
	if o.key != key {
		p.close(o)
		o.key = key
		o.unpack(p.packed[key])
	}
	o.changed = o.changed || change
	return &o.idPage, int(i % idsPerPage)
}

// close packs an open page if it has changed.
func (p *idPages) close(o *openPage) {
	switch {
	case !o.changed:
	case o.idPage == (idPage{}):
		delete(p.packed, o.key)
	default:
		p.packed[o.key] = o.pack()
	}
	o.changed = false
}

// all returns all pages, packed.
func (p *idPages) all() map[uint64][]byte {
	for n := range p.open {
		p.close(&p.open[n])
	}
	return p.packed
}

// How many manifests refer to an id, in a packed page.
const (
	byNone  = iota
	byOne   // of the same repository as the one before
	byOther // of another repository, which follows
	byMany  // the repository and the count follow
)

// pack returns the facts of each id: in one number its size, its kind and by how many manifests it is referred to, and
// then what that needs.
func (p *idPage) pack() []byte {
	b := packer{make([]byte, 0, 4*idsPerPage)}
	var last repoID
	for n, size := range p.size {
		by := byMany
		switch {
		case p.count[n] == 0:
			by = byNone
		case p.count[n] > 1:
		case p.repo[n] == last:
			by = byOne
		default:
			by = byOther
		}
		b.uint(uint64(size)<<4 | uint64(p.kind[n])<<2 | uint64(by)) // a size is far below 1<<60
		if by >= byOther {
			b.uint(uint64(p.repo[n] ^ last)) // repositories of about the same age have close ids
			last = p.repo[n]
		}
		if by == byMany {
			b.uint(uint64(p.count[n]))
		}
	}
	return append([]byte{}, b.b...) // without the rest of the buffer
}

// unpack is the inverse of pack. Nil is a page without facts.
func (p *idPage) unpack(v []byte) {
	*p = idPage{}
	u := unpacker{b: v}
	var last repoID
	for n := 0; len(u.b) > 0 && n < idsPerPage; n++ {
		head := u.uint()
		p.size[n] = int64(head >> 4)
		p.kind[n] = blobKind(head >> 2 & 3)
		by := head & 3
		if by == byNone {
			continue
		}
		if by >= byOther {
			last ^= repoID(u.uint())
		}
		p.repo[n], p.count[n] = last, 1
		if by == byMany {
			p.count[n] = uint32(u.uint())
		}
	}
}
