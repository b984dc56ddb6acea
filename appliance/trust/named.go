package trust

// Names reports whether a scope has the registry, a namespace or the name of an image. The default and wildcards do not
// count.
func (p *Policy) Names(i Image) bool {
	image, err := i.reference()
	if err != nil {
		return true // Check rejects it
	}
	_, named := p.scopeOf(image)
	_, rejected := p.rejectionOf(image, i.Digest)
	return named || rejected
}
