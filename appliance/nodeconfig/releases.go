package nodeconfig

import (
	"maps"
	"slices"
	"strings"
)

// A Release is a release image of OpenShift in the site.
type Release struct {
	Repository string // the site's repository with the release image
	// Components maps each repository that the release names to the site's repositories that have its components.
	Components map[string][]string
	Digest     string   // of the release image
	Signatures [][]byte // its GPG signatures
	Cached     bool     // a cache has fetched it
}

// vendorReleases is the vendor's repository for the release images of OpenShift.
const vendorReleases = "quay.io/openshift-release-dev/ocp-release"

// vendorComponents returns the vendor's repositories for the components of releases, one for each major version.
func vendorComponents() []string {
	return []string{"quay.io/openshift-release-dev/ocp-v4.0-art-dev", "quay.io/openshift-release-dev/ocp-v5.0-art-dev"}
}

// published returns the repository of the release images whose components are in a repository, or "" if it is unknown.
// A release image does not contain its own name.
func published(components string) string {
	switch {
	case strings.HasPrefix(components, "quay.io/openshift-release-dev/"):
		return vendorReleases
	case components == "quay.io/okd/scos-content":
		return "quay.io/okd/scos-release"
	case components == "quay.io/openshift/okd-content":
		return "quay.io/openshift/okd"
	}
	return ""
}

// releasePlaces maps each repository from which a cluster pulls releases and components to the site's repositories
// that have such images, sorted.
func (s Site) releasePlaces() map[string][]string {
	places := map[string][]string{}
	add := func(source string, repositories ...string) {
		if source != "" && len(repositories) > 0 && (!s.Named || len(s.below(source)) > 0) {
			places[source] = slices.Compact(slices.Sorted(slices.Values(append(places[source], repositories...))))
		}
	}
	for _, r := range s.Releases {
		for source, repositories := range r.Components {
			add(source, repositories...)
			add(published(source), r.Repository)
		}
	}
	return places
}

// below returns the site's repositories to which the rules for whole registries lead for a source.
func (s Site) below(source string) (repositories []string) {
	for _, u := range s.Upstreams {
		if name, is := strings.CutPrefix(source, u.Registry+"/"); is {
			repositories = append(repositories, u.Name+"/"+name)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(repositories)))
}

// elsewhere returns the places of a source that the rules for whole registries do not reach. By digest, these rules
// also reach the name without the host (ADR 46).
func (s Site) elsewhere(source string, places []string) []string {
	below := s.below(source)
	_, plainName, _ := strings.Cut(source, "/")
	return slices.DeleteFunc(slices.Clone(places), func(place string) bool {
		return slices.Contains(below, place) || len(below) > 0 && place == plainName
	})
}

// rule returns the rule that leads from a source to repositories on each endpoint.
func (s Site) rule(source string, repositories ...string) mirrorRule {
	rule := mirrorRule{Source: source}
	for _, repository := range repositories {
		for _, e := range s.Endpoints {
			rule.Mirrors = append(rule.Mirrors, e.Host+"/"+repository)
		}
	}
	return rule
}

// releaseRules returns the rules for the repositories of releases (ADR 83). Only pulls by digest go to other names,
// because any pusher can make a release. A runtime uses only the longest source that matches, so both kinds of rules
// repeat the mirrors of the whole registry. These rules never have NeverContactSource.
func (s Site) releaseRules() (digests, tags []mirrorRule) {
	places, contested := s.releasePlaces(), s.contestedSources()
	sources := slices.AppendSeq(slices.Clone(contested), maps.Keys(places))
	slices.Sort(sources)
	for _, source := range slices.Compact(sources) {
		other := s.elsewhere(source, places[source])
		below := s.below(source)
		needed := len(other) > 0 || len(below) > 0 && slices.Contains(contested, source)
		if !needed {
			continue
		}
		digests = append(digests, s.rule(source, append(other, below...)...))
		if len(below) > 0 {
			tags = append(tags, s.rule(source, below...))
		}
	}
	return digests, tags
}

// contestedSources returns the repositories that the mirror sets of the installer and of oc-mirror name. Their rules
// would hide a rule for the whole registry, but are joined with a rule for the same source. The list must not change
// with the content of a cache, or with the next major version.
func (s Site) contestedSources() (sources []string) {
	for _, r := range s.Releases {
		if r.Cached {
			continue
		}
		for source := range r.Components {
			sources = append(sources, source, published(source))
		}
	}
	if slices.Contains(sources, vendorReleases) {
		sources = append(sources, vendorComponents()...)
	}
	return sources
}

// installConfig returns the fields for install-config.yaml, or a plan without files if the site can serve no release.
// It names each repository, because the agent-based installer does not match the rule for a whole registry.
func (s Site) installConfig() Plan {
	s.Endpoints = Near("", s.Endpoints)
	places := s.releasePlaces()
	// A cache can fetch the vendor's repositories, or a bundle can bring them.
	expected := append(vendorComponents(), vendorReleases)
	for _, r := range s.Releases { // a cache has the release image before it has any component
		expected = slices.AppendSeq(expected, maps.Keys(r.Components))
	}
	for _, source := range expected {
		if len(s.below(source)) > 0 && places[source] == nil {
			places[source] = nil
		}
	}
	var fields struct {
		Sources []mirrorRule `yaml:"imageDigestSources"`
		CA      string       `yaml:"additionalTrustBundle,omitempty"`
	}
	fields.CA = string(s.CA)
	for _, source := range slices.Sorted(maps.Keys(places)) {
		fields.Sources = append(fields.Sources,
			s.rule(source, append(s.elsewhere(source, places[source]), s.below(source)...)...))
	}
	p := Plan{Runtime: InstallConfig, Notes: []string{
		"install-config.yaml may have each field only once: if it has one of these already, merge them by hand",
		"add credentials for " + s.Endpoints[0].Host + " to pullSecret",
		"after the installation, apply the output of skerry node-config openshift for all other images",
	}}
	if s.Endpoints[0].Plain {
		p.Notes = append(p.Notes, "the installer pulls only over HTTPS, but this registry serves HTTP: turn on TLS first")
	}
	if len(fields.Sources) > 0 { // the first line is empty, because the file before it may lack its last line break
		p.Files = []File{{Content: append([]byte("\n"), encode(fields)...)}}
	}
	return p
}
