package nodecmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/nodeconfig"
	"skerry.dev/skerry/meta"
)

// addHere adds the registries whose images are in this registry without an Upstream object. Bundles, archives and
// imports bring such images. addHere also records in site whether anonymous clients may pull the images of Docker Hub.
func addHere(c *cli.Context, client *api.Client, site *nodeconfig.Site) error {
	for _, u := range site.Upstreams { // an upstream may be named after one registry and fetch from another
		named := func(other nodeconfig.Upstream) bool { return other.Registry == u.Name }
		if strings.Contains(u.Name, ".") && !slices.ContainsFunc(site.Upstreams, named) {
			u.Registry = u.Name
			site.Upstreams = append(site.Upstreams, u)
		}
	}
	if !site.Named {
		repositories, err := cmdutil.BundleTarget(client).Repositories(c.Context)
		if err != nil {
			return err
		}
		for _, repository := range repositories {
			host, _, nested := strings.Cut(repository, "/")
			known := slices.ContainsFunc(site.Upstreams, func(u nodeconfig.Upstream) bool {
				return u.Registry == host || u.Name == host && !strings.Contains(host, ".")
			})
			switch {
			case !nested || known:
			case strings.Contains(host, "."):
				site.Upstreams = append(site.Upstreams, nodeconfig.Upstream{Name: host, Registry: host})
			default:
				site.ShortNames = true
			}
		}
	}
	grants, err := client.Grants(c.Context)
	site.HubClosed = !slices.ContainsFunc(grants, func(g api.Grant) bool {
		namespace, _, _ := strings.Cut(g.On, "/")
		return g.Subject == "system:unauthenticated" && meta.MatchGlob(namespace, site.Hub())
	})
	return err
}

// hostsAlone returns an error if the site has a host name that is not HOST or HOST:PORT. The names come from the
// registry. Other text could become a path, or add settings to the files of a runtime.
func hostsAlone(site nodeconfig.Site) error {
	names := slices.Clone(site.Search)
	for _, e := range site.Endpoints {
		names = append(names, e.Host)
	}
	for _, u := range site.Upstreams {
		names = append(names, u.Name, u.Registry)
	}
	for _, name := range names {
		if !cmdutil.HostPattern().MatchString(name) {
			return fmt.Errorf("the registry names a host %q: expected HOST or HOST:PORT; nothing was written", name)
		}
	}
	return nil
}

// imagesLieHere reports whether this registry may have images of another registry. That is the case if a repository
// begins with the host of that registry, or with no host at all.
func imagesLieHere(c *cli.Context, client *api.Client, registry string) (bool, error) {
	if !strings.Contains(registry, ".") {
		return false, nil
	}
	repositories, err := cmdutil.BundleTarget(client).Repositories(c.Context)
	return slices.ContainsFunc(repositories, func(repository string) bool {
		host, _, _ := strings.Cut(repository, "/")
		return host == registry || !strings.Contains(host, ".")
	}), err
}
