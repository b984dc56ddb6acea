package api

import (
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/meta"
)

// hashMin is how many hexadecimal digits a word needs to be taken for the start of a digest.
const hashMin = 8

// An ImageSearch is a text that a person has typed or pasted to find images. A word without wildcards is any
// part of a name. With wildcards, it selects what it selects in skerry rm.
type ImageSearch struct {
	Host string // a name of this registry, or the start of the name of a cache
	Text string // all that follows Host

	Repository, Tag string // parts of these names, or patterns; "" matches all
	Hash            string // the start of a digest, without its algorithm
	ByDigest        bool   // the text names a digest, which overrides the tag, as in clients

	isWord bool // the text is only Tag, so with wildcards it can also mean repositories
}

// ParseImageSearch parses [SCHEME://][HOST/]REPOSITORY[:TAG][@DIGEST], also within a command or a line of YAML. A
// single word is a part of a tag. If it is hexadecimal, it can also be the start of a digest.
func ParseImageSearch(text string) (s ImageSearch) {
	words := strings.Fields(text)
	if at := slices.IndexFunc(words, func(word string) bool { return strings.Contains(word, "/") }); at >= 0 {
		text = words[at]
	}
	s.Text = strings.Trim(text, ` "',`)
	if _, rest, is := strings.Cut(s.Text, "://"); is {
		s.Text = rest
	}
	if first, rest, _ := strings.Cut(s.Text, "/"); rest != "" && naming.IsHost(first) {
		s.Host, s.Text = strings.ToLower(first), rest
	}

	name, d, byDigest := strings.Cut(s.Text, "@")
	if strings.HasPrefix(s.Text, "sha256:") || strings.HasPrefix(s.Text, "sha512:") {
		name, d, byDigest = "", s.Text, true
	}
	repo, tag, hasTag := strings.Cut(name, ":")
	if byDigest || hasTag || s.Host != "" {
		s.Repository, s.Tag, s.ByDigest = strings.ToLower(repo), tag, byDigest
		s.Hash = strings.ToLower(d[strings.IndexByte(d, ':')+1:])
		return s
	}

	s.Tag, s.isWord = name, true
	if len(name) >= hashMin && strings.Trim(name, "0123456789abcdef") == "" {
		s.Hash = name
	}
	return s
}

// Check returns an error if the text has a pattern that a command would reject.
func (s ImageSearch) Check() error {
	if strings.ContainsAny(s.Repository, "*?[") {
		if err := naming.CheckRepositories(s.Repository); err != nil {
			return err
		}
	}

	_, err := naming.TagSearch(s.Tag)
	if err != nil && s.isWord && strings.Contains(s.Tag, "/") {
		return naming.CheckRepositories(strings.ToLower(s.Tag))
	}
	return err
}

// Covers reports whether images of a repository can match.
func (s ImageSearch) Covers(repo meta.RepoName) bool {
	matches := func(pattern string) bool { return meta.MatchGlob(pattern, string(repo)) }
	switch {
	case s.Host == "":
		return matches(naming.NameSearch(s.Repository))
	case strings.ContainsAny(s.Repository, "*?"):
		return matches(s.Repository) || matches(s.Host+"/"+s.Repository)
	}
	return matches(s.Repository+"*") || matches(naming.NameSearch(s.Host+"/"+s.Repository))
}

// Matches reports whether the search finds an image. If d is no digest, only the tags count.
func (s ImageSearch) Matches(repo meta.RepoName, d digest.Digest, tags ...meta.Tag) bool {
	_, hash, known := strings.Cut(string(d), ":")
	hasHash := s.Hash != "" && strings.HasPrefix(hash, s.Hash)
	if s.ByDigest && (known || s.Tag == "") {
		return hasHash && s.Covers(repo)
	}
	if s.isWord && meta.MatchGlob(strings.ToLower(s.Tag), string(repo)) {
		return true
	}

	pattern, invalid := naming.TagSearch(s.Tag)
	hasTag := invalid == nil && slices.ContainsFunc(tags, func(t meta.Tag) bool { return pattern.Matches(string(t)) })
	return (hasHash || hasTag) && s.Covers(repo)
}
