package bundlecmd

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/airgap/imageset"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/remote"
)

// A load puts HOST/team/web below the name of HOST, even if that is this registry. Otherwise an archive could overwrite
// the site's own repositories. No pull of HOST/team/web finds such an image, so the commands say how to move it.

// portInPlace matches the end of the first element of a repository, if that may stand for a port.
var portInPlace = lazy.Regexp(`-(\d{1,5})$`)

func findMissing(ctx context.Context, client *api.Client) imageset.FindMissing {
	return func(images []api.NeededImage) ([]api.Missing, error) {
		r, err := client.Ready(ctx, api.ReadyRequest{Images: images})
		return r.Missing, err
	}
}

// ownHosts finds the repositories that begin with a name of the registry.
type ownHosts struct {
	client *api.Client
	hosts  []string
}

// findOwnHosts sends at most one request for the hosts of all repositories.
func findOwnHosts(ctx context.Context, client *api.Client, repositories []string) ownHosts {
	own, asked := ownHosts{client: client}, map[string]bool{}
	_, server, _ := strings.Cut(client.Base, "://")
	for _, repository := range repositories {
		switch host, _ := cutHost(repository); {
		case host == "":
		case !naming.SameHost(host, server):
			asked[host] = true
		case !slices.Contains(own.hosts, host): // it also counts for an account that may not ask
			own.hosts = append(own.hosts, host)
		}
	}

	own.hosts = append(own.hosts, findMissing(ctx, client).OwnHosts(slices.Sorted(maps.Keys(asked))...)...)
	return own
}

// cutHost returns the host for which the first element of a repository stands, or "", and the rest.
func cutHost(repository string) (host, path string) {
	place, path, isNested := strings.Cut(repository, "/")
	host = portInPlace().ReplaceAllString(place, ":$1")
	if !isNested || !naming.IsHost(host) {
		return "", ""
	}
	return host, path
}

// has reports whether a repository begins with a name of the registry.
func (o ownHosts) has(repository string) bool {
	host, _ := cutHost(repository)
	return slices.Contains(o.hosts, host)
}

// advice returns the note about such a repository. skerry mv needs a free name.
func (o ownHosts) advice(ctx context.Context, repository string) string {
	host, path := cutHost(repository)
	remedy := "an administrator can run: " + plain.Command("skerry", "mv", repository, path)
	if tags, _ := cmdutil.BundleTarget(o.client).Tags(ctx, path); len(tags) > 0 { // otherwise mv reports the conflict
		remedy = fmt.Sprintf("%s already exists, so run for each tag: skerry copy %s:TAG %[1]s", path, repository)
	}
	return fmt.Sprintf("a load puts %s/%s into the repository %s, where a pull of that name does not find it; %s",
		host, path, repository, remedy)
}

// misplacedNotes returns a note for each repository of a source that has this registry's host, by the repository.
func misplacedNotes(c *cli.Context, from bundle.Source) map[string]string {
	if c.IsSet("registry") || c.String("to") != "" { // the user has chosen other names
		return nil
	}
	client, err := cmdutil.Connect(c)
	if err != nil { // the caller has connected in the same way
		return nil
	}

	var names []string
	for _, r := range from.Repositories() {
		names = append(names, r.Name)
	}

	own, notes := findOwnHosts(c.Context, client, names), map[string]string{}
	for _, name := range names {
		if own.has(name) {
			notes[name] = own.advice(c.Context, name)
		}
	}
	return notes
}

// explainMisplaced adds a note for each missing image that a load has put below this registry's host.
func explainMisplaced(ctx context.Context, client *api.Client, r *api.Readiness) error {
	var repositories, references []string
	for _, m := range r.Missing {
		repository, err := bundle.RepositoryOf(m.Name)
		hasSource := m.Image != nil && m.Image.Name == m.Name
		if err != nil || m.Kind != api.MissingImage || hasSource || strings.HasPrefix(m.Name, "/") {
			continue
		}
		name, _, _, _ := remote.Cut(m.Name) // RepositoryOf has checked it
		repositories, references = append(repositories, repository), append(references, strings.TrimPrefix(m.Name, name))
	}

	own, q := findOwnHosts(ctx, client, repositories), api.ReadyRequest{Locate: true}
	for at, repository := range repositories {
		if own.has(repository) && len(q.Images) < api.ReadyImagesMax {
			q.Images = append(q.Images, api.NeededImage{Name: "/" + repository + references[at]})
		}
	}
	if len(q.Images) == 0 {
		return nil
	}

	loaded, err := client.Ready(ctx, q)
	if err != nil {
		return err
	}
	explained := map[string]bool{}
	for _, image := range q.Images {
		repository, _, _ := strings.Cut(loaded.Places[image.Name], "@")
		if own.has(repository) && !explained[repository] {
			r.Notes = append(r.Notes, own.advice(ctx, repository))
			explained[repository] = true
		}
	}
	return nil
}
