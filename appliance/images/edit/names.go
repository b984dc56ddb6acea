package edit

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/names"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
)

// These are the limits of one request. Each pattern of repositories is compared with all repositories.
const (
	namesMax    = 10_000
	patternsMax = 100
)

// An imageSelector is what one name stands for. Without tag and digest, that is a whole repository.
type imageSelector struct {
	text   string
	repo   string // may be a pattern
	tag    string // a [naming.TagPattern]
	digest digest.Digest
	found  bool
}

// isPattern reports whether the name of a repository has wildcards.
func isPattern(s string) bool { return strings.ContainsAny(s, "*?") }

// parse reads a name as people write it.
func parse(text string) (s imageSelector, err error) {
	s.text = text
	if s.repo, s.tag, s.digest, err = remote.Cut(text); err != nil {
		return s, fmt.Errorf("%w: %w", api.ErrInvalid, err)
	}
	badRepo := naming.CheckRepositories(s.repo)
	if !isPattern(s.repo) {
		_, badRepo = meta.ParseRepoName(s.repo)
	}
	_, badTag := meta.ParseTag(s.tag)
	if s.hasTagPattern() {
		badTag = naming.TagPattern(s.tag).Check()
	}

	switch {
	case badRepo != nil && isPattern(s.repo):
		return s, fmt.Errorf("%w: %w", api.ErrInvalid, badRepo)
	case badRepo != nil:
		return s, fmt.Errorf("%w: image %s: expected REPOSITORY, REPOSITORY:TAG or REPOSITORY@DIGEST", api.ErrInvalid, text)
	case s.tag != "" && badTag != nil:
		return s, fmt.Errorf("%w: image %s: %w", api.ErrInvalid, text, badTag)
	case s.tag != "" && s.digest != "":
		return s, fmt.Errorf("%w: image %s: name the tag or the digest, not both", api.ErrInvalid, text)
	}
	return s, nil
}

// parseOne reads the name of one image.
func parseOne(text string) (imageSelector, error) {
	s, err := parse(text)
	if err == nil && (isPattern(s.repo) || s.hasTagPattern()) {
		err = fmt.Errorf("%w: image %s: name one image, without wildcards", api.ErrInvalid, text)
	}
	return s, err
}

func parseAll(texts []string) (all []*imageSelector, err error) {
	if len(texts) == 0 || len(texts) > namesMax {
		return nil, fmt.Errorf("%w: name 1 to %d images", api.ErrInvalid, namesMax)
	}
	for _, text := range texts {
		s, err := parse(text)
		if err != nil {
			return nil, err
		}
		all = append(all, &s)
	}
	if _, patterns := byRepo(all); len(patterns) > patternsMax {
		return nil, fmt.Errorf("%w: name at most %d patterns of repositories", api.ErrInvalid, patternsMax)
	}
	return all, nil
}

// byRepo sorts selections into those that name one repository, and those with a pattern of repositories.
func byRepo(all []*imageSelector) (named map[meta.RepoName][]*imageSelector, patterns []*imageSelector) {
	named = map[meta.RepoName][]*imageSelector{}
	for _, s := range all {
		if isPattern(s.repo) {
			patterns = append(patterns, s)
		} else {
			named[meta.RepoName(s.repo)] = append(named[meta.RepoName(s.repo)], s)
		}
	}
	return named, patterns
}

func (s *imageSelector) hasTagPattern() bool { return naming.TagPattern(s.tag).HasWildcards() }

// isRepository reports whether the selection is a whole repository.
func (s *imageSelector) isRepository() bool { return s.tag == "" && s.digest == "" }

// exact reports whether the selection names one tag or manifest, and not a pattern.
func (s *imageSelector) exact() bool { return !s.isRepository() && !s.hasTagPattern() }

func (s *imageSelector) inRepo(repo meta.RepoName) bool {
	return s.repo == string(repo) || isPattern(s.repo) && meta.MatchGlob(s.repo, string(repo))
}

func (s *imageSelector) hasTag(t meta.Tag) bool {
	return naming.TagPattern(s.tag).Matches(string(t)) || s.isRepository()
}

func (s *imageSelector) hasManifest(d digest.Digest) bool { return s.digest == d || s.isRepository() }

// pulledAs returns the name of the stored images that a pull of a selection would get, or "" if that is the selection.
func (e *Editor) pulledAs(r *http.Request, s *imageSelector) string {
	if e.Names == nil {
		return ""
	}

	sees := func(repo meta.RepoName) bool { return e.sees(r, repo) }
	local, _ := names.Typed{Text: s.repo, Use: names.Read, Server: r.Host, Sees: sees}.Local(e.Names) // never fails
	if repo := meta.RepoName(local); local == s.repo || !e.Names.Stores(repo) || !sees(repo) {
		return ""
	}
	return strings.Replace(s.text, s.repo, local, 1)
}

// repositories is how many names are read at once.
const repositories = 1000

// among returns those of the repositories that a selection names and in which the caller may do what is asked. If the
// caller may not, a name without a pattern is refused, and a pattern passes over the repository.
func (e *Editor) among(
	r *http.Request, all []*imageSelector, names []meta.RepoName, report *api.ImagesReport, actions ...registry.Action,
) (allowed []meta.RepoName, err error) {
	named, patterns := byRepo(all)
	for _, name := range names {
		if err := r.Context().Err(); err != nil {
			return nil, err
		}
		if named[name] == nil && !slices.ContainsFunc(patterns, func(s *imageSelector) bool { return s.inRepo(name) }) {
			continue
		}
		caller, err := e.allow(r, name, actions...)
		if err == nil {
			allowed = append(allowed, name)
			continue
		}
		if !errors.Is(err, api.ErrForbidden) {
			return nil, err
		}
		for _, s := range named[name] {
			s.found = true
			asked := api.ChangedImage{Repository: name, Digest: s.digest}
			if s.tag != "" {
				asked.Tags = []meta.Tag{meta.Tag(s.tag)}
			}
			e.record(r, actions[len(actions)-1], caller, asked, err)
			report.Refused = append(report.Refused, api.RefusedImage{Image: s.text, Reason: reason(err)})
		}
	}
	return allowed, nil
}

// candidates returns the repositories that selections name, whether they exist or not, so that the answer for a hidden
// name shows nothing. If a selection has a pattern, candidates adds those that list returns.
func candidates(all []*imageSelector, list func() ([]meta.RepoName, error)) (names []meta.RepoName, err error) {
	named, patterns := byRepo(all)
	if len(patterns) > 0 {
		names, err = list()
	}
	names = slices.AppendSeq(names, maps.Keys(named))
	slices.Sort(names)
	return slices.Compact(names), err
}

// allRepositories returns the repositories that hold an image.
func (e *Editor) allRepositories() (names []meta.RepoName, err error) {
	for last, more := "", true; more; last = string(names[len(names)-1]) {
		var page []meta.RepoName
		if page, more, err = e.Meta.Repositories(last, repositories); err != nil || len(page) == 0 {
			return names, err
		}
		names = append(names, page...)
	}
	return names, nil
}
