package console

import (
	"net/url"
	"path"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/names"
	"skerry.dev/skerry/meta"
)

const (
	root       = "/console/"
	imagesRoot = root + "images/"
	signInPath = root + "signin"
)

// An imageLocation is a parsed path below /console/images/. At most one of namespace and repo is set.
type imageLocation struct {
	namespace string
	repo      meta.RepoName
	reference string // a tag or a digest; "" for the repository itself
}

// parsePlace parses a path. TEAM/ is a namespace, and any other path is an image reference as clients write it. It
// returns [meta.ErrName] if the path is invalid.
func parsePlace(text string) (p imageLocation, err error) {
	if text == "" {
		return p, nil
	}
	if name, is := strings.CutSuffix(text, "/"); is {
		repo, err := meta.ParseRepoName(name)
		if err != nil || strings.Contains(name, "/") {
			return p, meta.ErrName
		}
		return imageLocation{namespace: string(repo)}, nil
	}
	name, reference, by := strings.Cut(text, "@")
	if by {
		if d := digest.Digest(reference); d.Validate() != nil {
			return p, meta.ErrName
		}
		name, _, _ = strings.Cut(name, ":") // as in clients, a digest overrides the tag
	} else if name, reference, by = strings.Cut(text, ":"); by {
		if _, err := meta.ParseTag(reference); err != nil {
			return p, err
		}
	}
	p.reference = reference
	p.repo, err = meta.ParseRepoName(name)
	return p, err
}

// localName resolves a name that the reader has typed.
func (pr *pageRequest) localName(use names.Use, text string) (string, error) {
	return pr.viewer.LocalName(pr.r.Context(), pr.Names, names.Typed{Text: text, Use: use, Server: pr.at.Host})
}

// safeRedirectPath returns to if it is the path of a console page, with an optional query, or the path of a file.
// Otherwise it returns the first page. This prevents open redirects, because a link from another site can contain any
// target.
func safeRedirectPath(to string) string {
	u, err := url.Parse(to)
	if err != nil || u.Scheme != "" || u.Host != "" || u.User != nil || u.Opaque != "" {
		return root
	}
	if file, is := fileAt(u); is {
		return file
	}
	if !strings.HasPrefix(u.Path, root) || strings.Contains(u.Path, `\`) ||
		strings.TrimSuffix(path.Clean(u.Path), "/") != strings.TrimSuffix(u.Path, "/") || isSignIn(u.Path) {
		return root
	}
	return (&url.URL{Path: u.Path, RawQuery: u.RawQuery}).String()
}

// isSignIn reports whether a path belongs to a sign-in page.
func isSignIn(path string) bool { return path == signInPath || strings.HasPrefix(path, signInPath+"/") }
