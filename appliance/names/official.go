package names

import (
	"fmt"
	"strings"

	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// An official image of Docker Hub has the full name docker.io/library/NAME, and the short name docker.io/NAME. Until
// release 1.11, these were two repositories. So the short name can have images and rules of its own.

// Twins describes the two spellings of an official image. A rule is the gate or a tag rule.
type Twins struct {
	Stored      bool // the short name has an image
	RuleOnShort bool // a rule covers the short name, but not the full one
	RuleOnFull  bool // and the other way round
}

// IsShort reports whether a path may be the short name of an official image. Each request calls it, so it must not
// allocate. If it returns false, and the request has no host, the first result of [Resolve] is repo.
func IsShort(f Facts, repo meta.RepoName) bool {
	place, path, below := strings.Cut(string(repo), "/")
	return below && !strings.Contains(path, "/") && (place == naming.Hub || isHub(f.Upstream(place)))
}

func isHub(u resource.Upstream) bool { return u.Name != "" && naming.Host(u.Registry) == naming.Hub }

// fullName returns the full name for a short one.
func fullName(short meta.RepoName) meta.RepoName {
	place, word, _ := strings.Cut(string(short), "/")
	return meta.RepoName(place + "/" + naming.Official + word)
}

// CheckRule returns an error if the pattern of a new rule covers the short name of an official image, but not
// the full name. Such a rule would miss the pulls of all runtimes. It also rejects a pattern that misses stored images
// because it begins with this registry's host. siblings are the other patterns of the same rule.
func CheckRule(f Facts, pattern string, siblings ...string) error {
	if err := checkHost(f, pattern); err != nil {
		return err
	}

	short := meta.RepoName(pattern)
	if !IsShort(f, short) {
		return nil
	}

	example := strings.NewReplacer("*", "1", "?", "1").Replace(string(fullName(short)))
	if meta.MatchGlob(pattern, example) || meta.Gate(siblings).Covers(meta.RepoName(example)) {
		return nil
	}
	return fmt.Errorf("%.200q misses the official image that runtimes pull: write %.200s, or %.200s/* for a namespace",
		pattern, fullName(short), pattern)
}

// CheckRole is [CheckRule] for a role. It accepts a pattern such as docker.io/acme*, which also covers namespaces,
// because a role keeps no pull from the full name.
func CheckRole(f Facts, pattern string) error {
	if strings.Contains(pattern, "*") {
		return checkHost(f, pattern)
	}
	return CheckRule(f, pattern)
}

func checkHost(f Facts, pattern string) error {
	local, _ := Typed{Text: pattern, Use: List}.Local(f) // only a change can fail
	if local != pattern && f.HasNamespace(meta.RepoName(local).Namespace()) {
		return fmt.Errorf("%.200q is not the name under which these images are stored: write %.200s", pattern, local)
	}
	return nil
}

// addAt adds a path below a place, in the spellings that may answer.
func (s *search) addAt(place string, path meta.RepoName) {
	written := meta.RepoName(place) + "/" + path
	if !IsShort(s.f, written) {
		s.add(written)
		return
	}

	full := fullName(written)
	u, twins := s.f.Upstream(place), s.f.Twins(written, full)
	_, tooLong := meta.ParseRepoName(string(full))
	switch {
	case twins.RuleOnShort, tooLong != nil: // the full name would evade the rule
		s.add(written)
	case u.Name != "" && !isHub(u), twins.Stored && !s.evadesRule(written, u, twins):
		s.add(written)
		s.add(full)
	default:
		if len(s.Places) == 0 {
			s.Short = written
		}
		s.add(full)
		if twins.Stored {
			s.add(written)
		}
	}
}

// evadesRule reports whether a stored short name would serve an upstream's image to which a rule of the full name
// applies. It must not depend on spec.offline, or a tag would step back to the older copy of the short name.
func (s *search) evadesRule(short meta.RepoName, u resource.Upstream, twins Twins) bool {
	return twins.RuleOnFull && u.Name != "" && s.q.ReadsManifest && (s.q.Tag == "" || !s.tags.IsLocal(short, s.q.Tag))
}

// Mirrored returns the repositories that an entry of spec.mirror fills. A short name is among them while it answers.
func Mirrored(f Facts, u resource.Upstream, path string) []meta.RepoName {
	full, written := Origin{u.Registry, u, meta.RepoName(path)}.Local(), meta.RepoName(u.Name+"/"+path)
	if full != written {
		if twins := f.Twins(written, full); twins.Stored || twins.RuleOnShort {
			return []meta.RepoName{full, written}
		}
	}
	return []meta.RepoName{full}
}
