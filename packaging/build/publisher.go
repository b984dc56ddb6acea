package main

import (
	"cmp"
	"fmt"
	"net/url"
	"regexp"
)

// noMaintainer fills a field that Debian requires. Nobody can register a domain below .invalid (RFC 2606).
const noMaintainer = "Unknown packager <packager@skerry.invalid>"

// A publisher distributes the artifacts. The project has no domain, so it names no home page and no contact itself.
type publisher struct {
	homepage   string // "" for none
	maintainer string
}

// newPublisher checks the values of the flags. Both may be empty.
func newPublisher(homepage, maintainer string) (publisher, error) {
	if homepage != "" {
		u, err := url.Parse(homepage)
		if err != nil || u.Host == "" || u.Scheme != "https" && u.Scheme != "http" {
			return publisher{}, fmt.Errorf("home page %q: expected a URL such as https://example.org/skerry", homepage)
		}
	}
	maintainer = cmp.Or(maintainer, noMaintainer)
	if !regexp.MustCompile(`^[^<>\r\n]+ <[^<>@\s]+@[^<>@\s]+>$`).MatchString(maintainer) {
		return publisher{}, fmt.Errorf("maintainer %q: expected one such as \"Ann Lee <ann@example.org>\"", maintainer)
	}
	return publisher{homepage: homepage, maintainer: maintainer}, nil
}
