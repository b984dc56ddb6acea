package edit

import (
	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/registry/deletion"
	"skerry.dev/skerry/meta"
)

// limitToExpected reduces a choice to the tags that have their expected images, and to the images that have no other
// tags. It adds a refusal to the report for the rest.
func limitToExpected(
	named deletion.Choice, repo meta.RepoName, held []meta.StoredManifest, expect api.Expected, report *api.ImagesReport,
) deletion.Choice {
	if expect == nil {
		return named
	}
	moved, tagged := map[meta.Tag]bool{}, map[digest.Digest]bool{}
	for _, m := range held {
		for _, t := range m.Tags {
			if !expect.Allows(repo, t, m.Digest) {
				moved[t], tagged[m.Digest] = true, true
			}
		}
	}
	refuse := func(name, why string) (chosen, exactly bool) {
		report.Refused = append(report.Refused, api.RefusedImage{Image: string(repo) + name, Reason: why})
		return false, false
	}
	return deletion.Choice{
		Manifest: func(d digest.Digest) (chosen, exactly bool) {
			if chosen, exactly = named.Manifest(d); chosen && tagged[d] {
				return refuse("@"+d.String(), "it has got a tag meanwhile")
			}
			return chosen, exactly
		},
		Tag: func(t meta.Tag) (chosen, exactly bool) {
			if chosen, exactly = named.Tag(t); chosen && moved[t] {
				return refuse(":"+string(t), "the tag has moved to another image")
			}
			return chosen, exactly
		},
	}
}
