package nodecmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/nodeconfig"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/remote"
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
	for _, u := range site.Upstreams {
		if u.Name == u.Registry {
			addWithPort(site, u)
		}
	}
	if !site.Named {
		repositories, err := cmdutil.BundleTarget(client).Repositories(c.Context)
		if err != nil {
			return err
		}
		for _, repository := range repositories {
			if place, _, nested := strings.Cut(repository, "/"); nested {
				addPlace(site, place)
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

// addPlace adds the registries that the first element of a repository's name may stand for. vendor.example-8443 gets
// a rule under both spellings, because machines may pull by either, and a host name may end with a number.
func addPlace(site *nodeconfig.Site, place string) {
	dotted := strings.Contains(place, ".")
	for _, u := range site.Upstreams {
		if u.Registry == place {
			return
		}
		if u.Name == place && !dotted {
			return
		}
	}
	u := nodeconfig.Upstream{Name: place, Registry: place}
	if dotted {
		site.Upstreams = append(site.Upstreams, u)
	} else {
		site.ShortNames = true
	}
	addWithPort(site, u)
}

// addWithPort adds the registry HOST:PORT for an upstream with the name HOST-PORT, unless the site has that address.
func addWithPort(site *nodeconfig.Site, u nodeconfig.Upstream) {
	u.Registry = remote.HostWithPort(u.Name)
	known := slices.ContainsFunc(site.Upstreams, func(o nodeconfig.Upstream) bool { return o.Registry == u.Registry })
	own := slices.ContainsFunc(site.Endpoints, func(e nodeconfig.Endpoint) bool { return e.Host == u.Registry })
	if u.Registry != "" && !known && !own {
		site.Upstreams = append(site.Upstreams, u)
	}
}

// placeOf returns the first element of the repositories that have the images of a registry without an Upstream object.
func placeOf(registry string) string {
	if strings.Contains(registry, ":") {
		return remote.Place(registry)
	}
	return registry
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
	if !naming.IsHost(registry) {
		return false, nil
	}
	repositories, err := cmdutil.BundleTarget(client).Repositories(c.Context)
	return slices.ContainsFunc(repositories, func(repository string) bool {
		host, _, _ := strings.Cut(repository, "/")
		plainName := strings.Contains(registry, ".") && !strings.Contains(host, ".")
		return host == placeOf(registry) || plainName
	}), err
}
