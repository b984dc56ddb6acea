package imageset

import (
	"fmt"
	"slices"
)

// exceededLimits returns a message for each channel whose selection leads beyond its maxVersion.
// [operator.selections] must have accepted the entry.
func (o operator) exceededLimits(all catalog) (messages []string) {
	for _, w := range o.Packages {
		p := all[w.Name]
		channels, _ := w.channels(p) // the selection has checked them
		for _, c := range channels {
			if allowed, above := c.highestVersions(p); above != "" {
				messages = append(messages, fmt.Sprintf("%s: package %s: channel %s: a cluster updates to %s "+
					"despite maxVersion %s, because the range needs that version, and OLM has no downgrade: to avoid it, "+
					"set both minVersion and maxVersion to %s", o.Catalog, w.Name, c.Name, above, c.MaxVersion, allowed))
			}
		}
	}
	return messages
}

// highestVersions returns the highest selected versions up to maxVersion and above it. Each may be "".
func (c channelSpec) highestVersions(p *operatorPackage) (allowed, above string) {
	if c.MaxVersion == "" || c.exact() {
		return "", ""
	}
	limit, _ := channelSpec{MaxVersion: c.MaxVersion}.constraints() // the selection has checked the bound
	limit.IncludePrerelease = true

	names, _ := c.bundles(p, false, func(string) {})
	for _, name := range slices.SortedFunc(slices.Values(names), p.compare) {
		switch v := p.bundles[name].version; {
		case v == nil:
		case limit.Check(v):
			allowed = v.Original()
		default:
			above = v.Original()
		}
	}
	return allowed, above
}
