package names

import (
	"fmt"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
)

// A Use says what a command, a form or an object does with a name.
type Use string

// These are the uses. For all of them, a host of this registry is removed.
const (
	// Read means the image that a pull gets. A stored repository of exactly that name comes first. The name of another
	// registry's image never means a plain name.
	Read Use = "read"
	// Restore is like Read, but also finds a repository that has only deleted images.
	Restore Use = "restore"
	// Write means the repository in which a push stores the image.
	Write Use = "write"
	// Delete completes no name. Otherwise a repeated deletion would go on to the next repository.
	Delete Use = "delete"
	// List is for a namespace or a pattern. Only its host is resolved.
	List Use = "list"
)

// Typed is an image, a repository or a pattern as a person has typed it.
type Typed struct {
	Text string
	Use  Use
	// Server is the address by which the person reaches this registry, or "".
	Server string
	// Sees reports whether the person may know what a repository holds. No other repository changes the result (I7). If
	// Sees is nil, all repositories count.
	Sees func(meta.RepoName) bool
}

// Source returns the result of [Typed.Local] for a name that an object reads.
func Source(f Facts, text string) string {
	local, _ := Typed{Text: text, Use: Read}.Local(f) // only a change can fail
	return local
}

// Local returns the text with the local name of its repository. It returns an invalid text as it is, because the caller
// knows which form it expects. It returns an error if a change names another registry by its address.
func (t Typed) Local(f Facts) (string, error) {
	name, reference := cutReference(t.Text)
	path := t.withoutOwnHost(f, name)
	local := path

	switch {
	case (t.Use == Write || t.Use == Delete) && hasPort(path):
		host, _, _ := strings.Cut(path, "/")
		return "", fmt.Errorf("image %.300s: %.100s is not a name of this registry, and the command reaches no other; "+
			"the local name of that registry's image is %.300s", t.Text, host, t.source(f, path)+reference)
	case t.Use == Read || t.Use == Restore:
		local = t.source(f, path)
	case t.Use == Write:
		local = t.target(f, path)
	case t.Use == List:
		local = withPlace(f, path)
	}

	if local == name {
		return t.Text, nil
	}
	return local + reference, nil
}

// cutReference splits a text before its tag or digest. name is "" if the text can name no registry.
func cutReference(text string) (name, reference string) {
	text, err := remote.Clean(text)
	slash := strings.LastIndexByte(text, '/')
	if err != nil || slash < 0 {
		return "", ""
	}

	if at := strings.IndexAny(text[slash:], ":@"); at >= 0 {
		return text[:slash+at], text[slash+at:]
	}
	return text, ""
}

// hasPort reports whether a name begins with a host that has a port. No repository can have such a name.
func hasPort(name string) bool {
	host, _, below := strings.Cut(name, "/")
	return below && strings.Contains(host, ":")
}

// withoutOwnHost removes the hosts of this registry from the beginning of a name.
func (t Typed) withoutOwnHost(f Facts, name string) string {
	host, path, below := strings.Cut(name, "/")
	if !below || !naming.IsHost(host) || !naming.SameHost(host, t.Server) && !f.Ours(host) {
		return name
	}

	// A host without a port can also be a namespace.
	mayBeStored := t.Use == Delete || t.Use == List && f.HasNamespace(host) || t.finds(f, meta.RepoName(name))
	if !hasPort(name) && mayBeStored {
		return name
	}
	return t.withoutOwnHost(f, path)
}

func (t Typed) sees(repo meta.RepoName) bool { return t.Sees == nil || t.Sees(repo) }

// finds reports whether a repository has something for this use and this person.
func (t Typed) finds(f Facts, repo meta.RepoName) bool {
	if t.Use == Restore {
		return f.Knows(repo) && t.sees(repo)
	}
	return f.Stores(repo) && t.sees(repo)
}

// source returns the repository from which a name is read.
func (t Typed) source(f Facts, name string) string {
	written := meta.RepoName(name)
	o, has := inPath(f, written)
	if hasPort(name) {
		host, path, _ := strings.Cut(name, "/")
		o, has = At(f, host, meta.RepoName(path)), true
	}
	if !has {
		return name
	}

	s := search{f: f, namesCache: o.Upstream.Name == written.Namespace()}
	s.add(written)
	s.add(o.Local())
	if IsShort(f, written) {
		s.add(fullName(written))
	}
	s.addLoaded(o)
	switch {
	case len(s.Places) == 0: // a pattern, or an invalid name
		return withPlace(f, name)
	case len(s.Places) == 1:
		return string(s.Places[0])
	}

	if at := slices.IndexFunc(s.Places, func(repo meta.RepoName) bool { return t.finds(f, repo) }); at >= 0 {
		return string(s.Places[at])
	}
	if hasPort(name) || slices.Contains(s.Places, o.Local()) && t.sees(o.Local()) {
		return string(o.Local()) // a cache may fetch it
	}
	return name
}

// target returns the repository into which a name is written. As in a push, a short name stays for a person whose role
// names only it.
func (t Typed) target(f Facts, name string) string {
	if !IsShort(f, meta.RepoName(name)) {
		return name
	}

	places := Resolve(withoutLocalTags{f}, Request{Repo: meta.RepoName(name)}).Places
	if len(places) == 0 || !t.sees(places[0]) {
		return name
	}
	return string(places[0])
}

// withoutLocalTags is enough for requests without a tag.
type withoutLocalTags struct{ Facts }

func (withoutLocalTags) IsLocal(meta.RepoName, meta.Tag) bool { return false }

// withPlace replaces a host that has a port with the namespace that has the images of that registry.
func withPlace(f Facts, name string) string {
	if !hasPort(name) {
		return name
	}

	host, path, _ := strings.Cut(name, "/")
	place := At(f, host, "").place()
	if _, err := meta.ParseRepoName(place); err != nil {
		return name
	}
	return place + "/" + path
}
