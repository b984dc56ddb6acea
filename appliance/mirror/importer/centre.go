package importer

import (
	"context"
	"errors"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
)

// FromCentre copies an image of the centre into the repository of the same name, with all that belongs to it. It sets
// only the tags of signatures, and of these none that another actor has set. It also copies the manifests in extras,
// which the tags of the centre may no longer name.
func (im *Importer) FromCentre(
	ctx context.Context, actor string, repo meta.RepoName, d digest.Digest, extras []digest.Digest, platforms []string,
) error {
	at, err := im.Cache.AtCentre(repo)
	if err != nil {
		return err
	}
	i := &transfer{
		Importer: im, repo: repo, at: at, platforms: platforms, use: remote.ForMirror, actor: actor, forCentre: true,
	}
	if err := i.image(ctx, "", d); err != nil {
		return err
	}
	if len(i.report.Images) == 0 {
		return errors.New(strings.TrimPrefix(strings.Join(i.report.Lacking, "; "), i.name+": "))
	}
	for _, extra := range extras {
		if _, _, err = i.Meta.StatManifest(repo, extra); meta.Absent(err) {
			err = i.importParts(ctx, "", extra)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// NeedFromCentre returns how many bytes of blobs that no disk here has these images of the centre need.
func (im *Importer) NeedFromCentre(
	ctx context.Context, images map[meta.RepoName][]digest.Digest, platforms []string,
) (int64, error) {
	p := &plan{seen: map[string]struct{}{}}
	for repo, all := range images {
		at, err := im.Cache.AtCentre(repo)
		if err != nil {
			return 0, err
		}
		for _, d := range all {
			i := &transfer{Importer: im, repo: repo, at: at, platforms: platforms, plan: p}
			if err := i.image(ctx, "", d); err != nil && !lost(err) {
				return 0, err
			}
		}
	}
	return p.disk, nil
}

// mayAttach returns the tag of a signature, or "" if the tag is a local one that an image of the centre must not move.
func (i *transfer) mayAttach(t meta.Tag) meta.Tag {
	if now, err := i.Meta.ResolveTag(i.repo, t); i.forCentre && err == nil && !strings.HasPrefix(now.Actor, i.actor+": ") {
		return ""
	}
	return t
}
