package edit_test

import (
	"context"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/images/catalog"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// tag pushes an image with one tag after the other. It needs fake time.
func (r *retained) tag(name string, tags ...meta.Tag) digest.Digest {
	image := ocitest.NewImage(name)
	for _, t := range tags {
		err := r.Meta.PutManifest(r.tb.Context(), meta.PutManifest{
			Repo: "app", Digest: image.Digest, MediaType: image.MediaType, Payload: image.Payload, Tags: []meta.Tag{t},
		})
		if err != nil {
			r.tb.Fatal(err)
		}
		wait.For(r.tb.Context(), time.Second)
	}
	return image.Digest
}

func TestAKeptImageKeepsOneTagOfEachShape(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRetained(t, metatest.Open(t), 1)
		r.tag("oldest", "v1.4.0", "seed", "v1")
		r.tag("previous", "v1.4.1", "seed", "v1")
		r.tag("newest", "v1", "v1.4", "b-9", "b-10", "0a1b2c3", "fedcba9", "fedcba987654", "v1.4.2")
		const same = "same image as v1.4.2"
		r.wantReasons(map[meta.Tag]string{
			"v1.4.2": "newest 1", "v1": same, "v1.4": same, "b-10": same, "fedcba9": same, "fedcba987654": same,
			"b-9": "not", "0a1b2c3": "not",
			"v1.4.1": "previous image of v1", "seed": "previous image of v1", "v1.4.0": "not",
		})
	})
}

// running is an image that is in use.
type running digest.Digest

func (r running) Manifest(_ meta.RepoName, d digest.Digest) bool { return d == digest.Digest(r) }
func (running) Tag(meta.RepoName, meta.Tag) bool                 { return false }

func TestOneMoreKeptTagCostsARunningImageNoOtherTag(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRetained(t, metatest.Open(t), 1)
		r.tag("old", "b-1")
		used := running(r.tag("new", "b-2", "b-3"))
		r.tag("old", "b-4")
		r.wantReasons(map[meta.Tag]string{"b-1": "not", "b-2": "not", "b-3": "first push", "b-4": "newest"})
		r.Keep.Components = func(keep.Search) keep.Guard {
			return func(context.Context) (meta.InUse, error) { return used, nil }
		}
		r.wantReasons(map[meta.Tag]string{"b-1": "not", "b-2": "lists", "b-3": "lists", "b-4": "newest"})
	})
}

func TestAPullByAnyNameCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRetained(t, metatest.Open(t), 0)
		if err := r.Meta.Founded(t.Context()); err != nil {
			t.Fatal(err)
		}
		rules, err := r.Rules()
		rules[0].Pulled = time.Hour
		r.Rules = func() ([]resource.RetentionRule, error) { return rules, err }
		r.tag("unused", "1.0.0")
		used := r.tag("used", "1.4.2", "stable")
		r.tag("attachment", meta.AttachedTags(used)...)
		for range 2 {
			r.Meta.SavePulls(t.Context())
			wait.For(t.Context(), 2*time.Hour)
			r.Meta.Pulled("app", "stable", used) // the last pull stays in the buffer
		}
		r.wantReasons(map[meta.Tag]string{"1.0.0": "not", "1.4.2": "another name", "stable": "pulled within"})
		filter := api.Filter{Idle: time.Now().Add(-time.Hour)}
		idle, err := catalog.TagsByAge(t.Context(), r.Meta.DB, api.Viewer{}, "app", filter)
		if !maps.Equal(idle, map[meta.Tag]bool{"1.0.0": true}) {
			t.Errorf("not pulled: %v, %v", idle, err)
		}
	})
}
