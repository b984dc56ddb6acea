package imageset

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"strings"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/remote"
)

// source returns the name under which an image of the set is read.
func (s *Set) source(image string) string {
	name, _ := bundle.RepositoryOf(image) // a wrong name fails when it is read
	if _, d, pinned := strings.Cut(image, "@"); pinned && s.Via[name] != "" {
		return s.Via[name] + "@" + d
	}
	return image
}

// relay makes the set read a release from the update service, if that is a Skerry. Its graph has the names of the
// vendor, who is out of reach behind an air gap. If the service refuses the login, this registry may be the same one.
func (u *supplier) relay(ctx context.Context, image string) error {
	if u.skerry == nil {
		return nil
	}
	name, err := bundle.RepositoryOf(image)
	if err != nil {
		return err
	}
	there := strings.TrimPrefix(name, remote.Place(u.skerry.Host)+"/") // a release without an origin has the own host
	if err := u.find(ctx, image, u.skerry.Host+"/"+there, u.From.Here+"/"+there); err != nil {
		return fmt.Errorf("the update service is a Skerry, so the releases come from there: %w; log in with podman login %s",
			err, u.skerry.Host)
	}
	return nil
}

// relayComponents makes the set read the components from the Skerry from which it reads their release. The places are
// those of a bundle, of oc-mirror, and of oc adm release mirror.
func (u *supplier) relayComponents(ctx context.Context, image string, components []string) error {
	if u.skerry == nil {
		return nil
	}
	home, _, _ := strings.Cut(u.set.source(image), "@")
	host, _, _ := strings.Cut(home, "/")
	for _, c := range components {
		name, err := bundle.RepositoryOf(c)
		if err == nil {
			err = u.find(ctx, c, host+"/"+name, path.Dir(home)+"/release", home)
		}
		if err != nil {
			return fmt.Errorf("%s: component %s: %w; load the release into that registry again", image, c, err)
		}
	}
	return nil
}

// find makes the set read the repository of an image from the first of the places that has the image. It does nothing
// if that repository has its place already.
func (u *supplier) find(ctx context.Context, image string, places ...string) (first error) {
	name, err := bundle.RepositoryOf(image)
	if err != nil || u.set.Via[name] != "" {
		return err
	}
	_, d, _ := strings.Cut(image, "@")
	for _, place := range places {
		_, _, err := u.From.Manifest(ctx, place+"@"+d)
		if err == nil {
			if u.set.Via == nil {
				u.set.Via = map[string]string{}
			}
			u.set.Via[name] = place
			return nil
		}
		first = cmp.Or(first, err)
	}
	return first
}
