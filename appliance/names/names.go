package names

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// Facts has all that the meaning of a name depends on.
type Facts interface {
	// Ours reports whether host is a name of this registry.
	Ours(host string) bool
	// Upstream returns the object with a name, and CacheOf the one that stands for a registry. Both may return zero.
	Upstream(name string) resource.Upstream
	CacheOf(host string) resource.Upstream
	// Upstreams returns all objects by their names.
	Upstreams() iter.Seq2[string, resource.Upstream]
	// HasNamespace reports whether a repository below namespace has an image, and Stores whether repo has one.
	HasNamespace(namespace string) bool
	Stores(repo meta.RepoName) bool
	// Knows is like Stores, but also counts the images that can be restored.
	Knows(repo meta.RepoName) bool
	// Twins compares the two spellings of an official image.
	Twins(short, full meta.RepoName) Twins
}

// PullFacts adds what only the request for a tag depends on.
type PullFacts interface {
	Facts
	// IsLocal reports whether a user has given a tag of a cache its image.
	IsLocal(repo meta.RepoName, tag meta.Tag) bool
}

// A Request is a name as a client has sent it.
type Request struct {
	Host string // the parameter ns; may be empty
	Repo meta.RepoName

	ReadsManifest bool
	Tag           meta.Tag // of that manifest; may be empty
	ByContent     bool     // it has a digest or the tag of a signature, which mean the same in each repository
}

// A Name is the meaning of a [Request].
type Name struct {
	Origin // zero if the request names no other registry

	// Places has the repository that answers, and then those that may stand in for it. It is empty only if the request
	// has a host of which this registry has nothing.
	Places []meta.RepoName
	// Short is docker.io/NAME if the request has that spelling, and docker.io/library/NAME answers. It serves the
	// clients whose roles name only it. For all others, it must not ask an upstream.
	Short meta.RepoName
	// Plain has the origins whose plain names are among Places because of spec.plainNames.
	Plain []Origin
}

// An Origin is a repository of another registry.
type Origin struct {
	Host     string            // in any spelling
	Upstream resource.Upstream // zero if there is none
	Path     meta.RepoName     // as it was written; this is also its plain name
}

// At returns the origin with a host and a path.
func At(f Facts, host string, path meta.RepoName) Origin { return Origin{host, f.CacheOf(host), path} }

// Local returns the one repository that caches, imports and mirrors fill. The name may be invalid.
func (o Origin) Local() meta.RepoName {
	return meta.RepoName(o.place() + "/" + naming.Path(cmp.Or(o.Upstream.Registry, o.Host), string(o.Path)))
}

// place returns the first element of [Origin.Local].
func (o Origin) place() string {
	if o.Upstream.Name != "" {
		return o.Upstream.Name
	}
	return remote.Place(o.Host)
}

func (o Origin) hasPlainNames() bool { return o.Upstream.PlainNames != nil && *o.Upstream.PlainNames }

// Resolve returns the meaning of a request. The rows of its test are the specification.
func Resolve(f PullFacts, q Request) Name {
	s := search{f: f, tags: f, q: q}
	if q.Host != "" && !f.Ours(q.Host) {
		s.withHost(At(f, q.Host, q.Repo))
	} else if o, has := inPath(f, q.Repo); has {
		s.withPlace(o)
	} else {
		s.withoutRegistry()
	}
	return s.Name
}

// inPath returns the origin in PLACE/PATH, as podman and CRI-O ask a mirror.
func inPath(f Facts, repo meta.RepoName) (o Origin, has bool) {
	first, path, below := strings.Cut(string(repo), "/")
	if !below {
		return o, false
	}
	if u := f.Upstream(first); u.Name != "" {
		return Origin{u.Registry, u, meta.RepoName(path)}, true
	}
	if !strings.Contains(first, ".") {
		return o, false
	}
	return At(f, cmp.Or(remote.HostWithPort(first), first), meta.RepoName(path)), true
}

// A search collects the places of one request.
type search struct {
	Name
	f    Facts
	tags PullFacts // nil for a typed name
	q    Request

	namesCache bool // the name begins with that of an upstream
}

// withHost handles the parameter ns. A mirror with a path, or a rewrite of K3s, names the registry a second time.
func (s *search) withHost(literal Origin) {
	s.Origin = literal
	inner, certain := s.withoutPlace(literal)
	if inner.Path == "" {
		s.addAll(literal)
		return
	}

	stored := s.f.Stores(literal.Local())
	if certain && !stored {
		s.Origin = inner
		s.addAll(inner)
	}
	s.addAll(literal)
	if certain == stored {
		s.addAll(inner)
	}
}

// withoutPlace returns the origin that is meant if the path of o begins with a place of its own registry, or else zero.
// certain is false if the place is a word, which the registry may also have as a namespace.
func (s *search) withoutPlace(o Origin) (inner Origin, certain bool) {
	first, rest, below := strings.Cut(string(o.Path), "/")
	if !below {
		return inner, false
	}

	inner = Origin{o.Host, o.Upstream, meta.RepoName(rest)}
	u := s.f.Upstream(first)
	isCache := u.Name != "" && (u.Name == o.Upstream.Name || naming.SameHost(u.Registry, o.Host))
	if isCache {
		inner.Upstream = u
	}

	switch {
	case strings.ContainsAny(first, ".-") && slices.Contains(remote.Places(o.Host), first):
		return inner, true
	case isCache && strings.Contains(first, "."):
		return inner, true
	case isCache && strings.Contains(rest, "/"):
		return inner, naming.SameHost(o.Host, naming.Hub) // its paths have two elements
	}
	return Origin{}, false
}

// addAll adds the cache of an origin, the places of loaded images, and the plain name.
func (s *search) addAll(o Origin) {
	if o.Upstream.Name != "" {
		s.addAt(o.Upstream.Name, o.Path)
	}
	s.addLoaded(o)
	if first, _, below := strings.Cut(string(o.Path), "/"); s.standsIn(o) && (!below || s.f.HasNamespace(first)) {
		s.addPlain(o)
	}
}

// addLoaded adds the repositories in which bundles put the images of a registry, except for its cache. It omits an
// empty namespace, so that a client gets 404 at once, and is not asked for a login that is for another registry.
func (s *search) addLoaded(o Origin) {
	for _, place := range remote.Places(o.Host) {
		other := s.f.Upstream(place)
		fetches := other.Name != "" && !other.Offline // it would bring the image past the rules of the named cache
		if place == o.Upstream.Name || fetches && s.namesCache || !s.f.HasNamespace(place) {
			continue
		}
		s.addAt(place, o.Path)
	}
}

// standsIn reports whether the plain name of an origin may answer (ADR 261).
func (s *search) standsIn(o Origin) bool { return s.q.ByContent || o.hasPlainNames() }

func (s *search) addPlain(o Origin) {
	s.add(o.Path)
	if !o.hasPlainNames() {
		return
	}
	s.Plain = append(s.Plain, o)

	// Where the full name of an official image may answer, its plain name may, too.
	_, path, _ := strings.Cut(string(o.Local()), "/")
	if meta.RepoName(path) != o.Path && slices.Contains(s.Places, o.Local()) {
		s.addPlain(Origin{o.Host, o.Upstream, meta.RepoName(path)})
	}
}

// withPlace handles a path that begins with a place of the registry of o.
func (s *search) withPlace(o Origin) {
	s.Origin = o
	place := s.q.Repo.Namespace()
	s.addAt(place, o.Path)
	if s.namesCache = place == o.Upstream.Name; s.namesCache {
		s.addLoaded(o)
	}
	if s.standsIn(o) {
		s.addPlain(o)
	}
}

// withoutRegistry handles a name of this registry. docker's classic store asks a mirror of Docker Hub in the same way.
// A stranger can publish any other path there, so only official images are fetched, unless spec.shortNames is set.
func (s *search) withoutRegistry() {
	repo := s.q.Repo
	s.Places = append(s.Places, repo)
	hub := At(s.f, naming.Hub, repo)
	if hub.Upstream.Name == "" || hub.Upstream.Offline || strings.HasPrefix(string(repo), naming.Official) {
		s.add(meta.RepoName(cmp.Or(hub.Upstream.Name, naming.Hub) + "/" + naming.Path(naming.Hub, string(repo))))
	}
	if !strings.Contains(string(repo), "/") {
		return
	}
	for name, u := range s.f.Upstreams() {
		if u.ShortNames {
			s.add(meta.RepoName(name) + "/" + repo)
		}
	}
}

// add appends a repository, unless its name is invalid or in the list already.
func (s *search) add(repo meta.RepoName) {
	if _, err := meta.ParseRepoName(string(repo)); err == nil && !slices.Contains(s.Places, repo) {
		s.Places = append(s.Places, repo)
	}
}
