package edit_test

import (
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// cache pushes a build cache in one of its two forms. It needs fake time.
func (r *retained) cache(form int, tag meta.Tag) {
	cache := ocitest.BuildCaches(string(tag))[form]
	err := r.Meta.PutManifest(r.tb.Context(), meta.PutManifest{
		Repo: "app", Digest: cache.Digest, MediaType: cache.MediaType, Payload: cache.Payload, Tags: []meta.Tag{tag},
	})
	if err != nil {
		r.tb.Fatal(err)
	}
	wait.For(r.tb.Context(), time.Second)
}

func TestBuildCachesHavePlacesOfTheirOwn(t *testing.T) {
	for form := range 2 {
		synctest.Test(t, func(t *testing.T) {
			r := newRetained(t, metatest.Open(t), 1)
			r.tag("first", "b-1")
			r.tag("second", "main", "b-2")
			r.tag("third", "main", "b-3")
			r.cache(form, "c-1")
			r.cache(form, "c-2")
			r.wantReasons(map[meta.Tag]string{
				"b-1": "not", "b-2": "previous image of main", "b-3": "newest 1, not counting", "main": "same image",
				"c-1": "not", "c-2": "newest 1",
			})

			r.tag("fourth", "b-4")
			r.wantReasons(map[meta.Tag]string{
				"b-1": "not", "b-2": "not", "b-3": "not", "main": "not", "b-4": "newest 1",
				"c-1": "not", "c-2": "only build caches",
			})
		})
	}
}
