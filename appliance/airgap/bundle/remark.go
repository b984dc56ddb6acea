package bundle

// Described is like [Index.Names], but each name is followed by the remark of its image, if there is one.
func (x *Index) Described() (lines []string) {
	for _, r := range x.Repositories {
		for _, m := range r.Manifests {
			for _, name := range m.names(r.Name) {
				if m.Remark != "" {
					name += ", " + m.Remark
				}
				lines = append(lines, name)
			}
		}
	}
	return lines
}
