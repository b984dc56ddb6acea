package cli

import (
	"net/url"
	"strings"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/names"
	"skerry.dev/skerry/appliance/oci/naming"
)

// withoutServer removes the address by which the command reaches this registry from the name of an image. Behind a
// proxy, the registry may not know that address. It resolves all other hosts itself.
func withoutServer(c *cli.Context, name string) string {
	host, rest, is := strings.Cut(name, "/")
	if server, err := url.Parse(c.String("server")); is && err == nil && host == server.Host {
		return rest
	}
	return name
}

// localName lets the registry resolve the host in a name. It is for the names that go into an object or into a path of
// /v2/, because these cannot have an address.
func localName(c *cli.Context, use names.Use, name string) (string, error) {
	name = withoutServer(c, name)
	if host, _, below := strings.Cut(name, "/"); !below || !naming.IsHost(host) {
		return name, nil
	}

	client, err := cmdutil.Connect(c)
	if err != nil {
		return "", err
	}
	return client.LocalName(c.Context, use, name)
}

// nameInObject is localName for an object, which resolves a valid name itself whenever it reads the repository.
func nameInObject(c *cli.Context, name string) (string, error) {
	if withoutAddress(name) == name {
		return withoutServer(c, name), nil
	}
	return localName(c, names.Read, name)
}

// withoutAddress removes a host with a port from a name. Then a colon in the result begins a tag or a digest.
func withoutAddress(name string) string {
	if host, rest, below := strings.Cut(name, "/"); below && strings.Contains(host, ":") {
		return rest
	}
	return name
}
