package imageset

import "skerry.dev/skerry/appliance/openshift/release"

// Releases describes what a set has of OpenShift, besides the images. It is the Summary of the set, as JSON.
type Releases struct {
	Selected    []Selection `json:"releases,omitempty"`
	Keys        []Key       `json:"keys,omitempty"`
	GraphData   string      `json:"graphData,omitempty"`   // the artifact, by its digest
	UpdateGraph string      `json:"updateGraph,omitempty"` // the name of the file with the object, if there is one
}

// A Selection has the releases of one channel, or of the path across channels, for one architecture.
type Selection struct {
	Channel      string   `json:"channel"`
	Architecture string   `json:"architecture"`
	Versions     []string `json:"versions"`
	Path         bool     `json:"path"` // each version updates to the next one
	Risks        []Risk   `json:"risks,omitempty"`
}

// A Risk is a known problem of an update on a path.
type Risk struct {
	From string `json:"from"`
	To   string `json:"to"`
	Name string `json:"name"`
	URL  string `json:"url"`
}

// A Key is a GPG key with which the releases were checked.
type Key struct {
	Fingerprint string `json:"fingerprint"`
	FromRelease bool   `json:"fromRelease"` // the user has not named the key, so it proves nothing yet
}

// Count returns the number of different releases.
func (r Releases) Count() int {
	all := map[[2]string]bool{}
	for _, s := range r.Selected {
		for _, v := range s.Versions {
			all[[2]string{v, s.Architecture}] = true
		}
	}
	return len(all)
}

// show adds a selection to the summary, and shows it to the user.
func (ft *fetcher) show(one release.Selection, architecture string) {
	s := Selection{Channel: one.Name, Architecture: architecture, Path: one.Path}
	for _, r := range one.Releases {
		s.Versions = append(s.Versions, r.Version)
	}
	for _, r := range one.Risks {
		s.Risks = append(s.Risks, Risk{From: r.From, To: r.To, Name: r.Name, URL: r.URL})
	}
	ft.summary.Selected = append(ft.summary.Selected, s)
	if ft.Selected != nil {
		ft.Selected(s)
	}
}
