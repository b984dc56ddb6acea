package bundle

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/remote"
)

// This file has the steps of a load that only a [foreignRegistry] registry needs.

// keepTag returns the tag that protects a manifest from garbage collection. The tag sha256-HEX is not free for that,
// because it lists the referrers.
func keepTag(d digest.Digest) string {
	return fmt.Sprintf("digest-%s-%.64s", d.Algorithm(), d.Encoded())
}

// keepTagNote tells the user how the tags of [keepTag] affect retention.
const keepTagNote = "manifests without a tag are tagged digest-sha256-*. The registry's retention must always retain " +
	"these tags, and must not count them; see skerry manual air-gaps#load-into-another-registry"

// useKeepTag returns the [keepTag] of a manifest, and adds its note to the report.
func (p *loadStep) useKeepTag(d digest.Digest) string {
	if p.To.foreign != nil {
		p.result.Notes = append(p.result.Notes, keepTagNote)
	}
	return keepTag(d)
}

// withoutFallbackTags frees the fallback tags for [loadStep.listReferrers]. It drops the source's own lists of
// referrers, which would replace those of the registry, and the tags that oc-mirror makes from digests.
func withoutFallbackTags(all []parsedManifest) []parsedManifest {
	subjects := map[digest.Digest]digest.Digest{}
	all = slices.DeleteFunc(all, func(m parsedManifest) bool {
		subject := m.attachedTo()
		if subject == "" || !slices.Equal(m.Tags, []string{string(graph.FallbackTag(subject))}) ||
			len(m.blobs) > 0 || slices.ContainsFunc(m.manifests, hasPlatform) {
			return false
		}
		for _, listed := range m.manifests {
			subjects[listed.Digest] = subject
		}
		return true
	})
	for i, m := range all {
		if subject := subjects[m.Digest]; subject != "" {
			all[i].subject = subject
			all[i].Child = false
		}
		all[i].Tags = slices.DeleteFunc(m.Tags, func(tag string) bool { return tag == string(graph.FallbackTag(m.Digest)) })
	}
	return all
}

func hasPlatform(d ocispec.Descriptor) bool { return d.Platform != nil }

// rejects reports whether a foreign registry has rejected only one manifest or tag, so that the load can continue.
func (t Target) rejects(err error) bool {
	var refused *RefusedError
	return t.foreign != nil && errors.As(err, &refused) && refused.Status != http.StatusUnauthorized
}

// reject reports a manifest that the registry has rejected.
func (p *loadStep) reject(s *repoLoad, w *pendingManifest, err error) {
	why := err.Error()
	var lacking []string
	for _, child := range w.lists {
		if !s.present[child.Digest] || p.whyBad(child.Digest) != "" {
			lacking = append(lacking, part(child))
		}
	}
	if len(lacking) > 0 {
		why = fmt.Sprintf("the registry requires all platforms of an index, and %s: create the bundle again with all "+
			"platforms, without --platform (%v)", without(lacking), err)
	}
	p.result.Rejected = append(p.result.Rejected, Refusal{Name: w.name(s.name), Why: why})
}

// repoWithBlob returns a repository of the registry that has a blob, or "". No other goroutine may run.
func (j *loadJob) repoWithBlob(ctx context.Context, d digest.Digest) (string, error) {
	if j.inventory != nil {
		return j.inventory.repoWithBlob(ctx, d)
	}
	repositories, err := j.To.Repositories(ctx)
	if j.To.foreign != nil && (unsupported(err) || remote.Partial(err)) { // many show a catalog only to administrators
		for _, s := range j.repos {
			repositories = append(repositories, s.name)
		}
	} else if err != nil {
		return "", err
	}
	found, err := j.To.search(ctx, repositories)
	if err != nil {
		return "", err
	}
	j.inventory = found
	return found.repoWithBlob(ctx, d)
}
