package imageset

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/Masterminds/semver/v3"
	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/appliance/api"
)

// KeepLocalNames sets the source of each missing image that the file lists without a host. A bundle looks for such an
// image in the near side's registry. The far side's registry does not know the file, and proposes another source.
//
// A name such as nginx keeps that source. Strangers cannot publish it on Docker Hub.
func (f *File) KeepLocalNames(n Needs, missing []api.Missing) {
	local := map[string]bool{}
	for _, image := range f.listedImages() {
		name := f.Needed(image, nil).Name
		official := !strings.Contains(name, "/") || strings.HasPrefix(name, "library/")
		local[name] = strings.HasPrefix(name, "/") || isShortName(name) && !official
	}
	platforms := map[string][]string{}
	for _, image := range n.Images {
		platforms[image.Name] = image.Platforms
	}
	for at, m := range missing {
		switch {
		case !local[m.Name]:
		case m.Image != nil: // the cluster may need more platforms than the file
			m.Image.Name = m.Name
		default:
			missing[at].Image = &api.NeededImage{Name: m.Name, Platforms: platforms[m.Name]}
		}
	}
}

// ForMissing returns an ImageSetConfiguration that brings the missing items, and the items that it cannot bring. f is
// the file that was checked, or nil. A missing catalog gets the entries that f has for it.
func ForMissing(f *File, missing []api.Missing) (text []byte, left []api.Missing, err error) {
	c := configuration{APIVersion: "mirror.openshift.io/v2alpha1", Kind: "ImageSetConfiguration"}
	var releases []api.NeededReleases
	seen := map[string]bool{}
	for _, m := range missing {
		entries := f.entriesFor(m.Name)
		charts, isChart := f.chartsFor(m.Name)
		switch r := m.Releases; {
		case isChart:
			c.Mirror.Helm = c.Mirror.Helm.with(charts)
		case len(entries) > 0:
			if !seen[m.Name] {
				c.Mirror.Operators = append(c.Mirror.Operators, entries...)
				seen[m.Name] = true
			}
		case m.Image != nil:
			if !seen[m.Image.Name] {
				c.Mirror.AdditionalImages = append(c.Mirror.AdditionalImages,
					image{Name: m.Image.Name, Platforms: targets(m.Image.Platforms), LocalFirst: isShortName(m.Image.Name)})
			}
			seen[m.Image.Name] = true
		case len(r.Channels) > 0 || r.Release != "" || r.Graph:
			releases = append(releases, r)
		default:
			left = append(left, m)
		}
	}
	if f != nil && f.openshift != nil && len(c.Mirror.Operators)+len(releases)+len(f.chartEntries) > 0 {
		c.Mirror.BlockedImages = f.openshift.Mirror.BlockedImages
	}
	p := platformFor(releases)
	if p.Release != "" && len(p.Channels) > 0 { // it would replace them; once it is here, a check tells its components
		c.Mirror.AdditionalImages = append(c.Mirror.AdditionalImages, image{Name: p.Release})
		p.Release = ""
	}
	c.Mirror.Platform = p
	text, err = withoutZeros(c)
	return text, left, err
}

// entriesFor returns the entries of mirror.operators for a catalog.
func (f *File) entriesFor(catalog string) []operator {
	if f == nil || f.openshift == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(f.openshift.Mirror.Operators), func(o operator) bool {
		return o.loadedName() != catalog
	})
}

func targets(platforms []string) (all []platformSpec) {
	for _, p := range platforms {
		parts := append(strings.Split(p, "/"), "", "")
		all = append(all, platformSpec{parts[0], parts[1], parts[2]})
	}
	return all
}

// platformFor returns the section that brings all releases.
func platformFor(releases []api.NeededReleases) (p platform) {
	var platforms []string
	for _, r := range releases {
		p.Graph = p.Graph || r.Graph
		p.KubeVirtContainer = p.KubeVirtContainer || r.KubeVirt
		p.Architectures = append(p.Architectures, r.Architectures...)
		platforms = append(platforms, r.Platforms...)
		p.Release = cmp.Or(p.Release, r.Release)
		for _, c := range r.Channels {
			p.addChannel(releaseChannel{
				Name: c.Name, MinVersion: c.MinVersion, MaxVersion: c.MaxVersion, ShortestPath: c.ShortestPath, Full: c.Full,
			})
		}
	}
	if p.Architectures, p.Platforms = distinct(p.Architectures), targets(distinct(platforms)); len(p.Platforms) > 0 {
		p.Architectures = nil
	}
	return p
}

func distinct(all []string) []string { return slices.Compact(slices.Sorted(slices.Values(all))) }

// addChannel adds a channel. A file may name a channel only once, so a second entry widens the first one. The result
// is a shortest path only if all versions of both entries are its ends.
func (p *platform) addChannel(c releaseChannel) {
	at := slices.IndexFunc(p.Channels, func(known releaseChannel) bool { return known.Name == c.Name })
	if at < 0 {
		p.Channels = append(p.Channels, c)
		return
	}
	known := &p.Channels[at]
	if *known == c {
		return
	}
	ends := distinct([]string{known.MinVersion, known.MaxVersion, c.MinVersion, c.MaxVersion})
	slices.SortFunc(ends, compareVersions)
	wide := releaseChannel{Name: c.Name, MinVersion: ends[0], MaxVersion: ends[len(ends)-1]}
	wide.ShortestPath = known.ShortestPath && c.ShortestPath && len(ends) <= 2
	if ends[0] == "" {
		wide.MinVersion = ends[min(1, len(ends)-1)]
		if known.MinVersion == "" && (known.Full || known.MaxVersion != "") ||
			c.MinVersion == "" && (c.Full || c.MaxVersion != "") {
			wide.MinVersion, wide.Full = "", true
		}
		if known.MaxVersion == "" || c.MaxVersion == "" {
			wide.MaxVersion = ""
		}
	}
	*known = wide
}

// compareVersions sorts text that is no version first.
func compareVersions(a, b string) int {
	parse := func(text string) *semver.Version {
		v, _ := semver.NewVersion(text) // nil for an error
		return cmp.Or(v, semver.New(0, 0, 0, "", ""))
	}
	return parse(a).Compare(parse(b))
}

// withoutZeros returns the YAML for a configuration, without the fields that are not set.
func withoutZeros(c configuration) ([]byte, error) {
	text, err := json.Marshal(c)
	if err != nil {
		return nil, err
	}
	var fields map[string]any
	if err := json.Unmarshal(text, &fields); err != nil {
		return nil, err
	}
	isZero(fields)
	if fields["mirror"] == nil {
		fields["mirror"] = map[string]any{}
	}
	return yaml.Marshal(fields)
}

// isZero reports whether a decoded JSON value is empty. It removes such values from all objects within v.
func isZero(v any) bool {
	switch v := v.(type) {
	case map[string]any:
		maps.DeleteFunc(v, func(key string, field any) bool {
			return field == nil || key != "values" && isZero(field) // for a chart, false and "" override a default
		})
		return len(v) == 0
	case []any:
		for _, item := range v {
			isZero(item)
		}
		return len(v) == 0
	}
	return v == nil || v == "" || v == false || v == 0.0
}
