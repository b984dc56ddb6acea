package resource

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/meta"
)

// Mistakes returns an error if a rule of the object can match nothing. Users must not apply such an object. [Decode]
// accepts it for the kinds of OpenShift, because the other rules of a Kubernetes cluster's object must come into force.
func (d Document) Mistakes() error {
	var p problems
	if mistakes := d.Kind.funcs.mistakes; mistakes != nil {
		mistakes(d.object, &p)
	}
	for _, guard := range guardEffects(d.Kind.Name).emptyLimits(d.text) {
		p.add(guard.path, "it is empty, so %s; if you want that, remove the field", guard.effect)
	}
	return p.err()
}

// checkEach reports the errors of check for the entries of a list.
func checkEach[S ~string](p *problems, path string, list []S, check func(string) error) {
	for i, entry := range list {
		if err := check(string(entry)); err != nil {
			p.add(path+"["+itoa(i)+"]", "%v", err)
		}
	}
}

// checkPlace returns an error if clients would not read place as a registry at the beginning of an image name.
func checkPlace(place string) error {
	if !strings.Contains(place, "/") && !naming.IsHost(place) {
		return fmt.Errorf("%q would be taken for a namespace of Docker Hub: add the port, such as %[1]s:443", place)
	}
	return naming.CheckScope(place)
}

// WithMistakes returns a stored document with an annotation that names its rules that can match nothing. It also names
// the repository patterns for which check fails; see [CheckBareName].
func WithMistakes(k Kind, doc []byte, check func(pattern string) error) ([]byte, error) {
	if k.funcs.mistakes == nil {
		return doc, nil
	}
	o := k.empty()
	if err := json.Unmarshal(doc, o); err != nil {
		return nil, fmt.Errorf("read stored %s: %w", k.Name, err)
	}
	var p problems
	k.funcs.mistakes(o, &p)
	if k.funcs.warn != nil {
		k.funcs.warn(o, &p, check)
	}
	if p.err() == nil {
		return doc, nil
	}
	annotations := o.GetAnnotations()
	if annotations == nil {
		annotations = map[string]string{}
	}
	annotations[notApplicableNote] = p.err().Error()
	o.SetAnnotations(annotations)
	return encode(o)
}

// Warnings returns the warnings that [WithMistakes] adds, such as those of [CheckBareName]. It needs no status, so it
// is fast enough for each unchanged object of a sync.
func (d Document) Warnings(db *meta.DB) []string {
	var p problems
	if warn := d.Kind.funcs.warn; warn != nil {
		warn(d.object, &p, func(pattern string) error { return CheckBareName(db, pattern) })
	}
	if err := p.err(); err != nil {
		return strings.Split(err.Error(), "\n")
	}
	return nil
}

// RepositoryPatterns returns the patterns of a stored document that [WithMistakes] checks.
func RepositoryPatterns(k Kind, doc []byte) (all []string, err error) {
	_, err = WithMistakes(k, doc, func(pattern string) error {
		all = append(all, pattern)
		return nil
	})
	return all, err
}

// CheckBareName returns a warning for a pattern that may be meant as a namespace. Role bindings take team for a
// namespace. Everywhere else it is one repository, so it is an easy mistake for team/*.
func CheckBareName(db *meta.DB, pattern string) error {
	suspect, err := isAbsentName(db, pattern)
	if suspect && strings.Contains(pattern, "/") { // team/app is usually a repository that is still to come
		suspect, err = HasRepositoryBelow(db, pattern, func(meta.RepoName) bool { return true })
	}
	if !suspect {
		return err
	}
	return fmt.Errorf("no repository matches %s yet; for the repositories of a namespace, name '%[1]s/*'", pattern)
}

// BareNamespaces returns the patterns that name a namespace in which a repository matches none of the patterns.
func BareNamespaces(db *meta.DB, patterns []string) (bare []string, err error) {
	unmatched := func(repo meta.RepoName) bool {
		return !slices.ContainsFunc(patterns, func(p string) bool { return meta.MatchGlob(p, string(repo)) })
	}
	for _, pattern := range patterns {
		is, err := isAbsentName(db, pattern)
		if is {
			is, err = HasRepositoryBelow(db, pattern, unmatched)
		}
		if err != nil {
			return nil, err
		}
		if is && !slices.Contains(bare, pattern) {
			bare = append(bare, pattern)
		}
	}
	return bare, nil
}

// HasRepositoryBelow reports whether a namespace has a repository for which counts returns true.
func HasRepositoryBelow(db *meta.DB, name string, counts func(meta.RepoName) bool) (has bool, err error) {
	const pageSize = 100
	prefix := name + "/"
	for last, more := prefix, true; more && err == nil; {
		var page []meta.RepoName
		page, more, err = db.Repositories(last, pageSize)
		for _, repo := range page {
			last = string(repo)
			if below := strings.HasPrefix(last, prefix); !below || counts(repo) {
				return below, err
			}
		}
	}
	return false, err
}

// isAbsentName reports whether a pattern is the name of a repository that does not exist.
func isAbsentName(db *meta.DB, pattern string) (bool, error) {
	name, err := meta.ParseRepoName(pattern)
	if err != nil {
		return false, nil //nolint:nilerr // the pattern is no name, for example because it has a *
	}
	if _, err = db.RepositoryNumber(name); meta.Absent(err) {
		return true, nil
	}
	return false, err
}
