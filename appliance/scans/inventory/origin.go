package inventory

import (
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/lazy"
)

// An Origin says who has probably built a package of dpkg or apk, which record no vendor (ADR 196). It is stored.
type Origin uint8

const (
	// FromDistribution means that the maintainer belongs to a distribution. Each RPM has it, because its vendor decides.
	FromDistribution Origin = iota
	// FromEither means that there is no maintainer, or that only weaker signs point to a distribution.
	FromEither
	// FromVendor means that nothing points to a distribution.
	FromVendor
)

// debianVersionMark finds the marks of an update or a repack, as in 1.2-3+deb13u1, 1.2-3ubuntu1 and 1.2+dfsg-3.
var debianVersionMark = lazy.Regexp(`deb\d+u\d|\dubuntu\d|dfsg|[+~]ds`)

// originOf judges a maintainer, such as "Name <name@debian.org>". Many maintainers of a distribution use a private
// address, so the caller says whether the package looks like a distribution's in another way.
func originOf(maintainer string, looksOfficial bool) Origin {
	distributions := []string{"debian", "ubuntu", "canonical", "alpinelinux", "wolfi", "chainguard", "minimus"}
	switch {
	case slices.Contains(distributions, organizationOf(maintainer)):
		return FromDistribution
	case maintainer == "" || looksOfficial || strings.HasPrefix(maintainer, "Debian "):
		return FromEither
	}
	return FromVendor
}

// organizationOf returns "debian" for an address at lists.debian.org, and "shop" for one at debian.shop.example. It
// returns "" for the address of a build machine, such as root@ubuntu, which fpm and checkinstall write by default.
func organizationOf(maintainer string) string {
	at := strings.LastIndexByte(maintainer, '@')
	host := strings.ToLower(strings.Trim(maintainer[at+1:], ">, "))
	if at < 0 { // only a name, such as Wolfi
		return host
	}
	labels := strings.Split(host, ".")
	if len(labels) < 2 || endsIn(host, ".local", ".localdomain", ".localhost", ".lan", ".home", ".internal", ".(none)") {
		return ""
	}
	return labels[len(labels)-2]
}
