package centre

import (
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/meta"
)

// exportCache pushes a build cache with the tag cache.
func (w world) exportCache(repo meta.RepoName, cache ocitest.Image) {
	w.t.Helper()
	<-time.After(time.Second)
	m := meta.PutManifest{
		Repo: repo, Digest: cache.Digest, MediaType: cache.MediaType, Payload: cache.Payload, Tags: []meta.Tag{"cache"},
	}
	for _, b := range cache.Blobs {
		w.must(w.Meta.LinkBlob(w.t.Context(), repo, b.Digest, b.Size, "ann"))
		m.Blobs = append(m.Blobs, b.Digest)
	}

	w.must(w.Meta.PutManifest(w.t.Context(), m))
	w.must(w.resolveAll(w.t.Context()))
}

func TestBuildCachesDisplaceNoRelease(t *testing.T) {
	for _, c := range []struct{ fields, pushes, want string }{
		{`"newest":1,"order":"pushed"`, "a b", "b"},
		{`"newest":3,"tags":["*"]`, "a b", "a b"},
		{`"newest":1`, "2.0 1.0", "2.0"},
		{`"newest":1`, "", "cache"},
		{`"newest":1,"tags":["c*"]`, "a b", "cache"},
		{`"newest":1,"tags":["?","cache"]`, "a b", "b cache"},
		{`"newest":1,"tagRegex":"(.|cache)"`, "a b", "b cache"},
		{`"newest":1,"tags":["?","ca*"]`, "a b", "b cache"},
		{`"newest":1,"tagRegex":".|c.che"`, "a b", "b cache"},
		{`"newest":0`, "a b", "a b cache"},
	} {
		for _, cache := range ocitest.BuildCaches("source") {
			t.Run(c.fields, func(t *testing.T) {
				withRollout(t, `{"repository":"app",`+c.fields+`}`, func(w world) {
					w.release(c.pushes)
					w.exportCache("app", cache)
					w.sends(c.want)

					if note := w.base().history.Note; strings.Contains(note, "app:cache") != strings.Contains(c.want, "cache") {
						w.t.Errorf("the rollout sends %q with the note %q", c.want, note)
					}
				})
			})
		}
	}
}

func TestAPatternSkipsARepositoryOfBuildCaches(t *testing.T) {
	withRollout(t, `{"repository":"team/*","newest":1}`, func(w world) {
		w.exportCache("team/app/cache", ocitest.BuildCaches("source")[0])
		w.sends("team/app/cache:cache")

		w.release("team/app:a")
		w.sends("team/app:a")
	})
}

func TestAHotfixThatThePushOrderChoseIsKept(t *testing.T) {
	withRollout(t, `{"repository":"app","newest":3}`, func(w world) {
		w.release("2.0 2.1 2.2 1.9 cache") // an image under that tag gives the revision of an older centre
		w.sends("1.9 2.2 cache")

		w.exportCache("app", ocitest.BuildCaches("source")[0])
		w.sends("1.9 2.0 2.1 2.2")

		w.release("2.3 2.4")
		w.sends("2.2 2.3 2.4")
	})
}

func TestDeletingAllBuildCachesOfARepositoryNeedsConfirmation(t *testing.T) {
	withRollout(t, `{"repository":"team/*"}`, func(w world) {
		w.release("team/app:a")
		w.exportCache("team/builds", ocitest.BuildCaches("source")[0])

		w.must(w.Meta.DeleteTag(w.t.Context(), "team/builds", "cache", "ann"))
		w.must(w.resolveAll(w.t.Context()))
		w.sends("team/app:a team/builds:cache Waiting")
	})
}
