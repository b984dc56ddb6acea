package bundle

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/olm"
	"skerry.dev/skerry/appliance/remote"
)

// Dropped lists what an operator catalog offers before a load, and does not offer after it.
type Dropped struct {
	Catalog  string        `json:"catalog"` // as repository:tag
	Packages []string      `json:"packages,omitempty"`
	Channels []LostChannel `json:"channels,omitempty"`
	Stranded []Stranded    `json:"stranded,omitempty"`
	Unknown  string        `json:"unknown,omitempty"` // why the catalogs could not be compared
}

// Stranded lists the versions of an operator from which the new catalog has no update.
type Stranded struct {
	Package  string   `json:"package"`
	Channel  string   `json:"channel"`
	Versions []string `json:"versions"` // the lowest first
}

// A LostChannel is a channel that the new catalog lacks, although it has the package.
type LostChannel struct {
	Package string `json:"package"`
	Channel string `json:"channel"`
	// Alternatives lists the channels in which the highest version can continue.
	Alternatives []string `json:"alternatives,omitempty"`
}

// Removals returns the messages about lost packages and channels.
func (d Dropped) Removals() (messages []string) {
	if len(d.Packages) > 0 {
		messages = append(messages, fmt.Sprintf("%s will no longer offer %s: to keep a package, add it to the "+
			"ImageSetConfiguration", d.Catalog, strings.Join(d.Packages, ", ")))
	}

	for _, c := range d.Channels {
		remedy := "select this channel, or select one that updates the installed version and set spec.channel to it"
		if len(c.Alternatives) > 0 {
			remedy = "set spec.channel to " + strings.Join(c.Alternatives, " or ")
		}
		messages = append(messages, fmt.Sprintf("%s will no longer offer channel %s of %s, and a subscription to it "+
			"stops all operator updates in its namespace: %s", d.Catalog, c.Channel, c.Package, remedy))
	}
	return messages
}

// Describe returns the warning about the versions.
func (s Stranded) Describe(catalog string) string {
	return fmt.Sprintf("%s has no update path for %s %s of channel %s: if a cluster runs such a version, set "+
		"minVersion to it, as in minVersion: %s, and create the bundle again",
		catalog, s.Package, strings.Join(s.Versions, ", "), s.Channel, s.Versions[0])
}

// compareCatalogs returns what the changes take from clusters, and notes about catalogs that get no more updates.
func (j *loadJob) compareCatalogs(ctx context.Context, changes []catalogChange) (all []Dropped, notes []string) {
	for _, change := range changes {
		if change.unknown != "" {
			all = append(all, Dropped{Catalog: change.next.tagged(), Unknown: change.unknown})
			continue
		}

		old, err := j.packages(ctx, change.old)
		if errors.Is(err, fs.ErrNotExist) || err == nil && len(old) == 0 {
			continue // it is no catalog, or a cache has only a part of it, so no cluster has run it
		}
		var next olm.Catalog
		if err == nil {
			next, err = j.packages(ctx, change.next)
		}
		d := CompareOffers(old.Offers(), next)
		d.Catalog = change.next.tagged()
		switch {
		case err != nil:
			all = append(all, Dropped{Catalog: d.Catalog, Unknown: err.Error()})
		case change.renamed && len(d.Packages) < len(old):
			notes = append(notes, fmt.Sprintf("%s gets no updates from this bundle, because targetCatalog or targetTag "+
				"names %s: if subscriptions to these operators use the old catalog, change their spec.source",
				change.old.tagged(), d.Catalog))
			if change.first && len(d.Channels)+len(d.Stranded) > 0 { // the old catalog still offers the other packages
				all = append(all, Dropped{Catalog: d.Catalog, Channels: d.Channels, Stranded: d.Stranded})
			}
		case !change.renamed && len(d.Packages)+len(d.Channels)+len(d.Stranded) > 0:
			all = append(all, d)
		}
	}
	return all, notes
}

// CompareOffers returns the subscriptions to the old offers that cannot continue with the next catalog.
func CompareOffers(old olm.Offers, next olm.Catalog) (d Dropped) {
	for _, name := range slices.Sorted(maps.Keys(old)) {
		if next.Obstacle(olm.Subscription{Package: name}) == olm.MissingPackage {
			d.Packages = append(d.Packages, name)
			continue
		}
		for _, channel := range slices.Sorted(maps.Keys(old[name])) {
			d.compareChannel(name, channel, old[name][channel], next)
		}
	}
	return d
}

func (d *Dropped) compareChannel(name, channel string, old []olm.Offer, next olm.Catalog) {
	if len(old) == 0 {
		return
	}

	s := olm.Subscription{Package: name, Channels: []string{channel}, Installed: old[len(old)-1]}
	if next.Obstacle(s) == olm.MissingChannel {
		d.Channels = append(d.Channels, LostChannel{Package: name, Channel: channel, Alternatives: next.Alternatives(s)})
		s.Channels = nil // a version is also stranded if no other channel helps
	}

	var versions []string
	for _, s.Installed = range old {
		if next.Obstacle(s) != olm.NoObstacle {
			versions = append(versions, s.Installed.Version)
		}
	}
	if len(versions) > 0 {
		d.Stranded = append(d.Stranded, Stranded{Package: name, Channel: channel, Versions: versions})
	}
}

// packages returns the packages of a catalog, or none for another image.
func (j *loadJob) packages(ctx context.Context, image Named) (olm.Catalog, error) {
	open := Opener(func(kind string, d digest.Digest) (io.ReadCloser, error) {
		return j.openAnywhere(ctx, image.Repository, kind, d)
	})
	return open.Packages(image.Digest)
}

// openAnywhere reads from the registry, or else from the source. An incremental source has only a part of an image.
func (j *loadJob) openAnywhere(ctx context.Context, repository, kind string, d digest.Digest) (io.ReadCloser, error) {
	content, err := j.To.open(ctx, repository, kind, d)
	if !errors.Is(err, fs.ErrNotExist) && !errors.As(err, new(*RefusedError)) {
		return content, err
	}

	for _, b := range j.from.Blobs() {
		if b.Digest == d {
			return j.from.Open(b)
		}
	}
	return j.openElsewhere(ctx, j.To, kind, d, err)
}

// openElsewhere reads a blob that a load would mount from another repository. It returns absence if it finds none.
func (j *loadJob) openElsewhere(
	ctx context.Context, to Target, kind string, d digest.Digest, absence error,
) (io.ReadCloser, error) {
	var holders []string
	if j.inventory != nil && j.inventory.blobs[d] != "" { // a comparison has found the blob
		holders = append(holders, j.inventory.blobs[d])
	}
	for _, s := range j.wanted[d] {
		holders = append(holders, s.name)
	}

	for _, repository := range holders {
		content, err := to.open(ctx, repository, kind, d)
		if !errors.Is(err, fs.ErrNotExist) && !errors.As(err, new(*RefusedError)) {
			return content, err
		}
	}
	return nil, absence
}

// open is the [Opener] for a repository.
func (t Target) open(ctx context.Context, repository, kind string, d digest.Digest) (io.ReadCloser, error) {
	if f := t.foreign; f != nil && kind == "blobs" { // do would read the layer into memory
		if body, _, err := f.Client.Blob(ctx, f.at(repository), d, 0, -1); !remote.Missing(err) {
			return body, err
		}
	}

	answer, err := t.do(ctx, http.MethodGet, repository, kind+"/"+d.String(), nil, 0, nil)
	if err != nil {
		return nil, err
	}
	if answer.StatusCode == http.StatusOK {
		return answer.Body, nil
	}

	defer answer.Body.Close()
	if answer.StatusCode == http.StatusNotFound {
		return nil, fmt.Errorf("read %s: %w", d, fs.ErrNotExist)
	}
	return nil, refusal("read "+d.String(), answer)
}
