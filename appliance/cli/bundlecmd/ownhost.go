package bundlecmd

import (
	"context"
	"fmt"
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
	known  map[string]bool // by host
}

// split returns the host and the rest of such a repository. For other repositories, host is empty.
func (o ownHosts) split(ctx context.Context, repository string) (host, path string) {
	place, path, isNested := strings.Cut(repository, "/")
	host = portInPlace().ReplaceAllString(place, ":$1")
	if !isNested || !naming.IsHost(host) {
		return "", ""
	}

	if _, isKnown := o.known[host]; !isKnown {
		_, server, _ := strings.Cut(o.client.Base, "://") // it also counts for an account that may not ask
		o.known[host] = naming.SameHost(host, server) || findMissing(ctx, o.client).IsOwnHost(host)
	}
	if !o.known[host] {
		return "", ""
	}
	return host, path
}

// advice returns the note about such a repository. skerry mv needs a free name.
func (o ownHosts) advice(ctx context.Context, repository string) string {
	host, path := o.split(ctx, repository)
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

	own, notes := ownHosts{client, map[string]bool{}}, map[string]string{}
	for _, r := range from.Repositories() {
		if host, _ := own.split(c.Context, r.Name); host != "" {
			notes[r.Name] = own.advice(c.Context, r.Name)
		}
	}
	return notes
}

// explainMisplaced adds a note for each missing image that a load has put below this registry's host.
func explainMisplaced(ctx context.Context, client *api.Client, r *api.Readiness) error {
	own := ownHosts{client, map[string]bool{}}
	q := api.ReadyRequest{Locate: true}
	for _, m := range r.Missing {
		repository, err := bundle.RepositoryOf(m.Name)
		hasSource := m.Image != nil && m.Image.Name == m.Name
		if err != nil || m.Kind != api.MissingImage || hasSource || strings.HasPrefix(m.Name, "/") {
			continue
		}
		if host, _ := own.split(ctx, repository); host != "" && len(q.Images) < api.ReadyImagesMax {
			name, _, _, _ := remote.Cut(m.Name) // RepositoryOf has checked it
			q.Images = append(q.Images, api.NeededImage{Name: "/" + repository + strings.TrimPrefix(m.Name, name)})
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
		if host, _ := own.split(ctx, repository); host != "" && !explained[repository] {
			r.Notes = append(r.Notes, own.advice(ctx, repository))
			explained[repository] = true
		}
	}
	return nil
}
