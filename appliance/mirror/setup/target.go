package setup

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/remote"
)

// A Target is the name and the address of an upstream.
type Target struct {
	Name     string
	Registry string // host[:port]; "" if it equals Name
	Plain    bool   // the address began with http://

	deleted bool // the registry has entries, but no upstream
}

// ParseTarget reads what a user has typed. Without registry, name is the address. The name of an object has no colon,
// so the upstream then gets the name that imports and bundles give to the registry.
func ParseTarget(name, registry string) (Target, error) {
	t := Target{Name: name}
	address := cmp.Or(registry, name)
	if strings.Contains(address, "@") {
		return t, errors.New("the address of an upstream must not contain credentials; give them separately")
	}
	if registry == "" && !strings.ContainsAny(name, ":/") {
		return t, nil
	}
	if scheme, rest, ok := strings.Cut(address, "://"); ok {
		t.Plain = strings.EqualFold(scheme, "http")
		if !t.Plain && !strings.EqualFold(scheme, "https") {
			return t, fmt.Errorf("upstream %q: expected HOST[:PORT], optionally after https:// or http://", address)
		}
		address = rest
	}
	host, path, _ := strings.Cut(strings.TrimRight(address, "/"), "/")
	t.Registry = host

	useHost := problem.CreateUpstream.For(host)
	switch {
	case host == "":
		return t, errors.New("the address of the upstream has no host")
	case nexusRepository(path) != "":
		return t, fmt.Errorf("upstream %q: Nexus does not serve images to clients at /repository/%s. If that repository "+
			"has a connector port or a subdomain, %w. With path-based routing, %w, and begin image names with %[2]s/",
			address, nexusRepository(path), problem.UseConnector.For(""), useHost)
	case path != "" && path != "v2":
		return t, fmt.Errorf("upstream %q: an upstream is an entire registry; %w", address, useHost)
	case registry != "":
		return t, nil
	case naming.IsIPv6(host):
		return t, fmt.Errorf("upstream %q: an IPv6 address cannot start the name of a repository; %w", name,
			problem.NameUpstream.For(host))
	}
	t.Name = remote.Place(host)
	return t, nil
}

// nexusRepository returns NAME if path is [CONTEXT/]repository/NAME[/…], as Nexus shows it. Otherwise it returns "".
func nexusRepository(path string) string {
	_, rest, _ := strings.Cut("/"+path, "/repository/")
	name, _, _ := strings.Cut(rest, "/")
	return name
}

func (t Target) host() string { return remote.Called(cmp.Or(t.Registry, t.Name)) }
