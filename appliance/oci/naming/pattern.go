package naming

import (
	"cmp"
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"github.com/distribution/reference"

	"skerry.dev/skerry/appliance/lazy"
)

// PatternBytesMax is the length of the longest pattern.
const PatternBytesMax = 512

// tagCharacters are the characters of tags. A tag does not begin with one of the last two.
const tagCharacters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-"

var (
	wholeTag = lazy.Regexp(`^` + reference.TagRegexp.String() + `$`)
	dnsName  = lazy.Regexp(`^[a-z0-9_]([a-z0-9_-]*[a-z0-9])?(\.[a-z0-9_]([a-z0-9_-]*[a-z0-9])?)*$`)
)

// example returns a text that a pattern with * and ? matches. Every place in a name may have the digit that it inserts.
// So the example is a valid name if the pattern can match any.
func example(pattern string) string {
	return strings.ReplaceAll(strings.ReplaceAll(pattern, "*", "1"), "?", "1")
}

// checkLength returns an error if a pattern is too long.
func checkLength(pattern string) error {
	if len(pattern) > PatternBytesMax {
		return fmt.Errorf("%.40q… has %d bytes: expected a pattern of at most %d", pattern, len(pattern), PatternBytesMax)
	}
	return nil
}

// isPath reports whether text is the name of a repository without a registry.
func isPath(text string) bool {
	_, err := reference.WithName("example.com/" + text)
	return err == nil
}

// isAddress reports whether text is host[:port].
func isAddress(text string) bool {
	name, port := Split(text)
	if n, err := strconv.ParseUint(port, 10, 16); port != "" && (err != nil || n == 0) {
		return false
	}
	_, err := netip.ParseAddr(strings.Trim(name, "[]"))
	return dnsName().MatchString(name) || err == nil && strings.HasPrefix(name, "[") && strings.HasSuffix(name, "]")
}

// CheckRepositories returns an error if a pattern with * and ? can match no repository.
func CheckRepositories(pattern string) error {
	if err := checkLength(pattern); err != nil || isPath(example(pattern)) {
		return err
	}
	return fmt.Errorf("%q can match no repository: expected one pattern in lower case, such as prod/*", pattern)
}

// CheckTags returns an error if a pattern with * and ? can match no tag.
func CheckTags(pattern string) error {
	if strings.ContainsAny(pattern, `[\`) && TagPattern(pattern).CheckMatchable() == nil {
		return fmt.Errorf("%q can match no tag here, because only * and ? are wildcards; write ? for a class, and "+
			"remove backslashes", pattern)
	}
	return checkTags(pattern, pattern)
}

// checkTags checks a pattern by simple, which is the pattern with only * and ?.
func checkTags(pattern, simple string) error {
	if err := checkLength(pattern); err != nil || wholeTag().MatchString(example(simple)) {
		return err
	}
	return fmt.Errorf("%q can match no tag: expected one pattern, such as v*; tags have only letters, digits and . _ -",
		pattern)
}

// CheckTagRule returns an error if a rule for protected tags can match no tag. except may be empty.
func CheckTagRule(repositories, tags, except string) error {
	err := cmp.Or(CheckRepositories(repositories), CheckTags(tags))
	if err != nil || except == "" {
		return err
	}
	if except == tags || except == "*" {
		return fmt.Errorf("%q can match no tag with the exception %q: except fewer tags", tags, except)
	}
	return CheckTags(except)
}

// CheckHosts returns an error if a pattern with * and ? can match no host[:port].
func CheckHosts(pattern string) error {
	if err := checkLength(pattern); err != nil || isAddress(example(pattern)) {
		return err
	}
	return fmt.Errorf("%q can match no registry: expected a host, which may have * and ?, and a port", pattern)
}

// CheckScope returns an error if no image can be in a scope. A scope is host[:port][/path], or *.domain for all hosts
// of a domain.
func CheckScope(scope string) error {
	if err := checkLength(scope); err != nil {
		return err
	}
	host, rest, below := strings.Cut(scope, "/")
	domain, wild := strings.CutPrefix(host, "*.")
	switch {
	case !isAddress(domain) || wild && (below || strings.Contains(domain, ":")) || below && !isPath(rest):
		return fmt.Errorf("%q can match no image: expected host[:port][/path] or *.domain, "+
			"without a / or * at the end", scope)
	case below && !IsHost(host):
		return fmt.Errorf("%q can match no image: start with the registry, such as %s/%s", scope, Hub, scope)
	}
	return nil
}
