package setup

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/meta"
)

// Problems returns a warning about the registries whose credentials serve caches with different readers. It needs
// only the field Objects.
func (s Setup) Problems() []problem.Problem {
	hosts, texts := s.sharedCredentials()
	if len(hosts) == 0 {
		return nil
	}
	return []problem.Problem{problem.CredentialsShared.New(strings.Join(texts, ". ")).Affecting(hosts...)}
}

// SharedCredentials returns the warnings of [Setup.Problems], one for each registry.
func (s Setup) SharedCredentials() []string {
	_, texts := s.sharedCredentials()
	return texts
}

func (s Setup) sharedCredentials() (affected, texts []string) {
	hosts := map[string]bool{}
	for _, u := range s.Objects.Effective().Upstreams.All() {
		hosts[naming.Host(u.Registry)] = true
	}
	for _, host := range slices.Sorted(maps.Keys(hosts)) {
		for _, text := range s.readerWarnings(host) {
			affected, texts = append(affected, host), append(texts, text)
		}
	}
	return affected, texts
}

// RoleWarnings returns the warnings of [Setup.Problems] that concern the caches and the subject of a changed role.
func (s Setup) RoleWarnings(changed meta.Binding) (texts []string) {
	hosts := map[string]bool{}
	for name, u := range s.Objects.Effective().Upstreams.All() {
		if len(readersOf([]meta.Binding{changed}, name)) > 0 {
			hosts[naming.Host(u.Registry)] = true
		}
	}
	isSubject := func(r reader) bool { return r.kind == changed.Kind && r.name == changed.Subject }
	for _, host := range slices.Sorted(maps.Keys(hosts)) {
		texts = append(texts, s.compareReaders(host, isSubject)...)
	}
	return texts
}

// readerWarnings returns a warning if host has credentials, and caches with different readers.
func (s Setup) readerWarnings(host string) []string {
	return s.compareReaders(host, func(reader) bool { return true })
}

// compareReaders is readerWarnings for the selected readers.
func (s Setup) compareReaders(host string, selected func(reader) bool) []string {
	var caches []string
	for name := range s.Objects.Effective().Upstreams.Of(host).All() {
		caches = append(caches, name)
	}
	if len(caches) < 2 {
		return nil
	}
	logins, loginErr := s.logins(api.UpstreamSetup{}, host)
	if loginErr == nil && !logins.Covers(host) {
		return nil
	}
	bindings, err := s.Objects.Meta.Bindings()
	if err = cmp.Or(loginErr, err); err != nil {
		return []string{fmt.Sprintf("cannot compare the readers of the caches of %s: %v", host, err)}
	}
	for i, cache := range caches { // if each cache has only readers of the next one, all have the same
		next := caches[(i+1)%len(caches)]
		getsPrivate := func(r reader) bool { return selected(r) && (!r.isEverybody() || s.sharesPrivate(cache)) }
		if slices.ContainsFunc(otherReaders(bindings, cache, next), getsPrivate) {
			return []string{fmt.Sprintf("upstream/%s and upstream/%s share the credentials of %s, but their readers differ, "+
				"so both serve its private images; grant the same roles on both, or delete one", cache, next, host)}
		}
	}
	return nil
}

func (s Setup) sharesPrivate(cache string) bool {
	u, _ := s.Objects.Effective().Upstreams.Get(cache)
	return u.SharePrivate != nil && *u.SharePrivate
}

// A reader is a subject that can pull the repositories of a cache that match path.
type reader struct {
	kind       meta.SubjectKind
	name, path string
}

// isEverybody reports whether the reader is a built-in group on an entire cache, which gets only public images.
func (r reader) isEverybody() bool {
	builtIn := r.name == auth.GroupAuthenticated || r.name == auth.GroupUnauthenticated
	return r.kind == meta.SubjectGroup && builtIn && r.path == "*"
}

func readersOf(bindings []meta.Binding, cache string) map[reader]bool {
	pulls := map[string]bool{}
	for _, role := range auth.Roles() {
		pulls[role.Name] = role.Actions&auth.Pull != 0
	}
	all := map[reader]bool{}
	for _, b := range bindings {
		if namespace, path, _ := strings.Cut(b.On, "/"); pulls[b.Role] && meta.MatchGlob(namespace, cache) {
			all[reader{b.Kind, b.Subject, cmp.Or(path, "*")}] = true
		}
	}
	return all
}

// otherReaders returns the readers that can pull a repository from cache, but not from other. It does not resolve
// the members of groups.
func otherReaders(bindings []meta.Binding, cache, other string) (only []reader) {
	theirs := readersOf(bindings, other)
	for r := range readersOf(bindings, cache) {
		reads := func(kind meta.SubjectKind, name string) bool {
			return theirs[reader{kind, name, r.path}] || theirs[reader{kind, name, "*"}]
		}
		byLogin := r.name != auth.GroupUnauthenticated && reads(meta.SubjectGroup, auth.GroupAuthenticated)
		if !reads(r.kind, r.name) && !reads(meta.SubjectGroup, auth.GroupUnauthenticated) && !byLogin {
			only = append(only, r)
		}
	}
	return only
}
