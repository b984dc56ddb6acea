package cache_test

import (
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/admission/admissiontest"
	"skerry.dev/skerry/appliance/images/whole"
	"skerry.dev/skerry/appliance/mirror/cache"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/rounds"
)

// publish moves the tag 1 of the upstream, and of all image streams.
func (w *world) publish(i ocitest.Image) ocitest.Image {
	for d, content := range i.Contents() {
		w.far.content.Store(d.String(), content)
	}
	w.far.content.Store("1", i.Payload)
	w.kube.tags.Store("1", i.Digest)
	return i
}

// serves checks the image of the tag 1, and a part of the reason why it is stale.
func (w *world) serves(want ocitest.Image, why string) {
	w.t.Helper()
	got, err := w.refresh("1")
	if got != want.Digest || (err == nil) != (why == "") || !strings.Contains(fmt.Sprint(err), why) {
		w.t.Fatalf("got %s and the error %v, want %s and %q", got, err, want.Digest, why)
	}
}

func (w *world) has(d digest.Digest) bool {
	_, _, err := w.meta.StatManifest(app, d)
	return err == nil
}

func TestATagWaitsOnlyForThePlatformsThatItServes(t *testing.T) {
	inWorld(t, resource.Upstream{FreshFor: time.Minute}, func(w *world) {
		old := w.publish(ocitest.New(ocitest.Config(`{"os":"linux","architecture":"arm64","variant":"v8"}`)))
		w.serves(old, "")
		w.must(w.cache.Download(w.t.Context(), app, old.Blobs[0].Digest, remote.ForClient, io.Discard))
		admissiontest.Gate(w.t, w.meta, "up/*")
		next := w.publish(ocitest.NewIndex("next"))
		w.pass(time.Minute)
		w.serves(old, "waits for its vulnerability scan")
		w.far.requests()
		w.serves(old, "waits")
		admissiontest.Judge(w.t, w.meta, app, next.Entries[1].Digest, "CVE-1")
		w.serves(old, "CVE-1")
		admissiontest.Judge(w.t, w.meta, app, next.Entries[1].Digest, "")
		w.serves(next, "")
		if n := w.far.requests(); n != 2 || w.has(next.Entries[0].Digest) {
			w.t.Errorf("%d requests, want one for each verdict, and none for amd64", n)
		}
	})
}

func TestATagWaitsForTheVariantThatReplacesAServedOne(t *testing.T) {
	inWorld(t, resource.Upstream{FreshFor: time.Minute}, func(w *world) {
		old := w.publish(ocitest.New(ocitest.Config(`{"os":"linux","architecture":"arm","variant":"v7"}`)))
		w.serves(old, "")
		w.must(w.cache.Download(w.t.Context(), app, old.Blobs[0].Digest, remote.ForClient, io.Discard))
		admissiontest.Gate(w.t, w.meta, "up/*")

		next := w.publish(ocitest.NewIndexFor("next", "amd64 arm/v6"))
		w.pass(time.Minute)
		w.serves(old, "waits for its vulnerability scan")
		admissiontest.Judge(w.t, w.meta, app, next.Entries[1].Digest, "")
		w.serves(next, "")
	})
}

func TestAHeldTagIsLoggedOnceForEachReason(t *testing.T) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		var log strings.Builder
		w.cache.Log = slog.New(slog.NewTextHandler(&log, nil))
		old := w.publish(ocitest.NewImage("old"))
		w.serves(old, "")
		admissiontest.Gate(w.t, w.meta, "up/*")
		next := w.publish(ocitest.NewImage("next"))
		logs := func(why string) {
			for range 2 {
				w.pass(time.Minute)
				w.serves(old, why)
			}
			if got := log.String(); strings.Count(got, "cached tag held") != 1 || !strings.Contains(got, why) {
				w.t.Errorf("the log has %q, want one line with %q", got, why)
			}
			log.Reset()
		}
		logs("waits")
		admissiontest.Judge(w.t, w.meta, app, next.Digest, "CVE-1")
		logs("CVE-1")
		admissiontest.Block(w.t, w.meta, next.Digest)
		logs("incident")
	})
}

func TestABlockedImageIsNotFetched(t *testing.T) {
	inWorld(t, resource.Upstream{FreshFor: time.Hour}, func(w *world) {
		bad := w.publish(ocitest.NewImage("bad"))
		admissiontest.Block(w.t, w.meta, bad.Digest)
		for _, repo := range []meta.RepoName{app, stream, app} {
			if err := w.cache.Manifest(w.request(), repo, "1", ""); !admission.Denied(err) {
				w.t.Errorf("by tag in %s: %v", repo, err)
			}
		}
		if err := w.cache.Manifest(w.request(), app, "", bad.Digest); !admission.Denied(err) {
			w.t.Errorf("by digest: %v", err)
		}
		renamed := cache.ManifestImport{Repo: app, Digest: digest.SHA512.FromBytes(bad.Payload)}
		renamed.Read.Payload = bad.Payload
		if err := w.cache.ImportManifest(w.t.Context(), renamed, origin()); !admission.Denied(err) {
			w.t.Errorf("with another algorithm: %v", err)
		}
		found := imagestream.Found{Digest: bad.Digest}
		if why, err := w.cache.Lacks(w.t.Context(), whole.Checker{}, stream, found); !strings.Contains(why, "blocked") {
			w.t.Errorf("a trial pull: %q, %v", why, err)
		}
		if n := w.far.gets.Load(); n != 0 {
			w.t.Errorf("%d downloads", n)
		}
		admissiontest.Unblock(w.t, w.meta, bad.Digest)
		w.serves(bad, "")
	})
}

func TestAnImportedTagOfAStreamWaitsForItsPass(t *testing.T) {
	inWorld(t, resource.Upstream{}, func(w *world) {
		follows := func(want ocitest.Image, held bool) {
			w.t.Helper()
			err := w.cache.ImportTag(w.t.Context(), stream, "1")
			if now, _ := w.meta.ResolveTag(stream, "1"); now.Digest != want.Digest || admission.Denied(err) != held {
				w.t.Fatalf("got %s and the error %v, want %s", now.Digest, err, want.Digest)
			}
		}
		old := w.publish(ocitest.NewImage("old"))
		follows(old, false)
		admissiontest.Gate(w.t, w.meta, stream)
		next := w.publish(ocitest.NewImage("next"))
		follows(old, true)
		w.kube.giver = stream
		follows(old, true)
		if err := w.cache.Manifest(w.request(), "other/app", "1", ""); !admission.Denied(err) {
			w.t.Errorf("a pull of a promoted image without a pass: %v", err)
		}
		admissiontest.Judge(w.t, w.meta, stream, next.Digest, "")
		follows(next, false)
		w.must(w.cache.Manifest(w.request(), "other/app", "1", ""))
	})
}

// A tagModel predicts the image of a cached tag behind the gate. All images are indexes of two platforms.
type tagModel struct {
	*world
	upstream, tagged        ocitest.Image
	stored, passed, blocked map[digest.Digest]bool
}

func (m *tagModel) admits(i ocitest.Image) bool { return m.passed[i.Digest] && !m.blocked[i.Digest] }

func (m *tagModel) store(i ocitest.Image) {
	if !m.blocked[i.Digest] {
		m.stored[i.Digest] = true
	}
}

func (m *tagModel) follow() {
	if m.blocked[m.upstream.Digest] {
		return
	}
	m.store(m.upstream)
	moves := true
	for n, platform := range m.tagged.Entries {
		if m.admits(platform) && !m.blocked[m.tagged.Digest] {
			m.store(m.upstream.Entries[n])
			moves = moves && m.admits(m.upstream.Entries[n])
		}
	}
	if moves {
		m.tagged = m.upstream
	}
}

func (m *tagModel) step(random *rand.Rand) {
	image := []ocitest.Image{m.upstream, m.tagged}[random.IntN(2)]
	platform := image.Entries[random.IntN(2)]
	switch d := []digest.Digest{image.Digest, platform.Digest}[random.IntN(2)]; random.IntN(8) {
	case 0, 1:
		m.upstream = m.publish(ocitest.NewIndex(fmt.Sprint(random.IntN(5))))
	case 2:
		if m.blocked[d] = !m.blocked[d]; m.blocked[d] {
			admissiontest.Block(m.t, m.meta, d)
		} else {
			admissiontest.Unblock(m.t, m.meta, d)
		}
	case 3, 4:
		_ = m.cache.Manifest(m.request(), app, "", platform.Digest) // it may be blocked
		m.store(platform)
	default:
		if failure := []string{"", "", "CVE-1"}[random.IntN(3)]; m.stored[platform.Digest] {
			admissiontest.Judge(m.t, m.meta, app, platform.Digest, failure)
			m.passed[platform.Digest] = m.passed[platform.Digest] || failure == ""
		}
	}
}

func TestGateModel(t *testing.T) {
	for seed := range rounds.Of[uint64](20, 300) {
		inWorld(t, resource.Upstream{}, func(w *world) {
			type set = map[digest.Digest]bool
			m := &tagModel{world: w, upstream: w.publish(ocitest.NewIndex("0")), stored: set{}, passed: set{}, blocked: set{}}
			admissiontest.Gate(w.t, w.meta, app)
			random := rand.New(rand.NewPCG(seed, 0))
			for step := range 40 {
				w.pass(5 * time.Second) // the pause after a failed lookup
				m.follow()
				got, err := w.refresh("1")
				if got != m.tagged.Digest || (err == nil) != (got == m.upstream.Digest) {
					w.t.Fatalf("seed %d, step %d: got %s and the error %v, want %s", seed, step, got, err, m.tagged.Digest)
				}
				if n := int(w.far.gets.Load()); n != len(m.stored) {
					w.t.Fatalf("seed %d, step %d: %d downloads of %d manifests", seed, step, n, len(m.stored))
				}
				m.step(random)
			}
		})
	}
}
