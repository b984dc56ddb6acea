package keep_test

import (
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// mirrorsOf returns an empty registry whose upstream "up" has these mirrors.
func mirrorsOf(t *testing.T, all ...resource.Mirror) keep.Mirrors {
	effective := &objects.Effective{Upstreams: objects.Upstreams{}.With("up", resource.Upstream{Mirror: all})}
	return keep.Mirrors{Meta: metatest.Open(t), Effective: func() *objects.Effective { return effective }}
}

// Release 1.3.0 evicted nothing from a mirrored repository. The images of users must still stay.
func TestEvictionFromAMirroredRepository(t *testing.T) {
	const repo = "up/app"
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	mirror := resource.Mirror{Repository: "app", Newest: 1, Tags: func(string) bool { return true }}
	none := func() (meta.RepoName, digest.Digest, error) { return "", "", nil }
	l := keep.List{
		Kubernetes: sources{}, Rollouts: sources{}, GraphData: none, ScanDatabase: none, Mirrors: mirrorsOf(t, mirror),
	}
	add := func(image string, tag meta.Tag, actor string) {
		must(l.Mirrors.Meta.Import(t.Context(), meta.Import{
			Repo: repo, Tag: tag, Digest: digest.FromString(image), Payload: []byte(image), Actor: actor,
			MediaType: ocispec.MediaTypeImageManifest, Origin: meta.Origin{Name: "up.test/app"},
		}))
	}
	want := func(stays bool, images ...string) {
		t.Helper()
		kept, err := l.FromEviction(t.Context())
		must(err)
		for _, image := range images {
			if kept.Manifest(repo, digest.FromString(image)) != stays {
				t.Errorf("the image %q stays: %t, want %t", image, !stays, stays)
			}
		}
	}
	add("old", "1.0.0", meta.ActorImport)
	add("tagged by a user", "2.0.0", meta.ActorImport)
	add("tagged by a user", "approved", "ann")
	add("added by a user", "", "ann")
	add("replaced", "3.0.0", meta.ActorImport)
	add("selected", "3.0.0", meta.ActorImport)
	add("downloading", "", meta.ActorImport)
	must(l.Mirrors.BeginDownload(t.Context(), repo, mirror, digest.FromString("other"), digest.FromString("downloading")))
	want(true, "tagged by a user", "added by a user", "selected", "downloading")
	want(false, "old", "replaced")
	must(l.Mirrors.EndDownloads(t.Context(), repo, mirror))
	want(false, "downloading")
}
