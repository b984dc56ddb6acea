package meta

import (
	"fmt"
	"strings"
)

const (
	repoNameMax = 255 // bytes; with a host in front, a reference still fits the limits of clients
	tagMax      = 128 // bytes, according to the grammar of the spec
)

// A RepoName is the name of a repository. Only [ParseRepoName] creates values, so they are always valid.
type RepoName string

// ParseRepoName checks s against the grammar of the distribution spec ("Pulling manifests") and the limit of 255
// bytes. It returns [ErrName] if s is invalid.
func ParseRepoName(s string) (RepoName, error) {
	if !validRepoName(s) {
		return "", fmt.Errorf("repository name %.300q: %w", s, ErrName)
	}
	return RepoName(s), nil
}

// RetiredPrefix begins the name of a repository whose owner is gone. No Kubernetes namespace has such a name.
const RetiredPrefix = "retired_"

// Retired returns the name under which the repository of a former owner is kept.
func (repo RepoName) Retired(owner string) (RepoName, error) {
	return ParseRepoName(RetiredPrefix + owner + "/" + string(repo))
}

// Original returns the name that a repository had before [RepoName.Retired]. It returns other names unchanged.
func (repo RepoName) Original() RepoName {
	const uuidLength = 36
	first, rest, _ := strings.Cut(string(repo), "/")
	if owner, is := strings.CutPrefix(first, RetiredPrefix); is && len(owner) == uuidLength && rest != "" {
		return RepoName(rest)
	}
	return repo
}

// A Tag is the name of a tag. Only [ParseTag] creates values, so they are always valid.
type Tag string

// ParseTag checks s against the grammar of the distribution spec. It returns [ErrName] if s is invalid.
func ParseTag(s string) (Tag, error) {
	if !validTag(s) {
		return "", fmt.Errorf("tag %.300q: %w", s, ErrName)
	}
	return Tag(s), nil
}

// validRepoName reports whether s matches, in one pass,
//
//	[a-z0-9]+((\.|_|__|-+)[a-z0-9]+)*(\/[a-z0-9]+((\.|_|__|-+)[a-z0-9]+)*)*
func validRepoName(s string) bool {
	if s == "" || len(s) > repoNameMax {
		return false
	}
	separator := "/" // separator after the last letter or digit; a name begins like a path element
	for i := 0; i < len(s); i++ {
		c := s[i]
		if 'a' <= c && c <= 'z' || '0' <= c && c <= '9' {
			separator = ""
			continue
		}
		switch {
		case separator == "" && (c == '.' || c == '_' || c == '-' || c == '/'):
			separator = s[i : i+1]
		case separator == "_" && c == '_':
			separator = "__"
		case separator == "-" && c == '-': // any number of dashes
		default:
			return false
		}
	}
	return separator == ""
}

// validTag reports whether s matches [a-zA-Z0-9_][a-zA-Z0-9._-]{0,127}.
func validTag(s string) bool {
	if s == "" || len(s) > tagMax {
		return false
	}
	for i := 0; i < len(s); i++ {
		c := s[i]
		word := 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '_'
		if !word && (i == 0 || c != '.' && c != '-') {
			return false
		}
	}
	return true
}
