package edit_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission/admissiontest"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// behindGate runs a test in fake time, with a rule that keeps a count and an age.
func behindGate(t *testing.T, newest int, within time.Duration, test func(*testing.T, *retained)) {
	synctest.Test(t, func(t *testing.T) {
		r := newRetained(t, metatest.Open(t), newest)
		rules, err := r.Rules()
		rules[0].Within = within
		r.Rules = func() ([]resource.RetentionRule, error) { return rules, err }
		admissiontest.Gate(t, r.Meta, "app")
		test(t, r)
	})
}

// judged pushes a new image with a verdict. An empty failure is a pass.
func (r *retained) judged(failure string, tags ...meta.Tag) digest.Digest {
	d := r.tag(time.Now().String(), tags...)
	admissiontest.Judge(r.tb, r.Meta, "app", d, failure)
	return d
}

func TestDeniedImagesHaveTheirOwnPlacesInACount(t *testing.T) {
	behindGate(t, 2, 0, func(t *testing.T, r *retained) {
		for _, tag := range []meta.Tag{"b-1", "b-2", "b-3"} {
			r.judged("", tag)
		}
		r.judged("CVE-1", "b-4")
		admissiontest.Block(t, r.Meta, r.judged("", "b-5"))
		r.tag("waiting", "b-6")
		r.wantReasons(map[meta.Tag]string{
			"b-1": "not", "b-2": "only admitted", "b-3": "only admitted", "b-4": "not", "b-5": "newest", "b-6": "newest",
		})
		marks := map[meta.Tag]string{"b-4": "Failed", "b-5": "Blocked", "b-6": "Waiting"}
		for _, i := range r.preview().Images {
			if i.Denied != marks[i.Tag] {
				t.Errorf("%s is marked %q, want %q", i.Tag, i.Denied, marks[i.Tag])
			}
		}
	})
}

func TestAnImageWithOnePassedPlatformOutlastsFailedOnes(t *testing.T) {
	behindGate(t, 1, 0, func(t *testing.T, r *retained) {
		for n, tag := range []meta.Tag{"b-1", "b-2", "b-3"} {
			index := ocitest.NewIndex(string(tag))
			put := func(i ocitest.Image, parts []digest.Digest, tags ...meta.Tag) {
				err := r.Meta.PutManifest(t.Context(), meta.PutManifest{
					Repo: "app", Digest: i.Digest, MediaType: i.MediaType, Payload: i.Payload, Manifests: parts, Tags: tags,
				})
				if err != nil {
					t.Fatal(err)
				}
			}
			put(index.Entries[0], nil)
			put(index.Entries[1], nil)
			put(index, []digest.Digest{index.Entries[0].Digest, index.Entries[1].Digest}, tag)
			admissiontest.Judge(t, r.Meta, "app", index.Entries[0].Digest, strings.Repeat("CVE-1", n))
		}
		r.wantReasons(map[meta.Tag]string{"b-1": "partly denied", "b-2": "not", "b-3": "newest"})
	})
}

func TestAnAgeKeepsTheLastAdmittedImageWhileANewerDeniedOneStays(t *testing.T) {
	behindGate(t, 0, time.Hour, func(t *testing.T, r *retained) {
		r.judged("", "b-1")
		r.judged("", "b-2")
		r.judged("CVE-1", "b-3")
		wait.For(t.Context(), 2*time.Hour)
		r.wantReasons(map[meta.Tag]string{"b-1": "not", "b-2": "not", "b-3": "not"})
		last := r.judged("CVE-1", "b-4")
		r.wantReasons(map[meta.Tag]string{"b-1": "not", "b-2": "last admitted", "b-3": "not", "b-4": "within"})
		admissiontest.Judge(t, r.Meta, "app", last, "")
		r.wantReasons(map[meta.Tag]string{"b-1": "not", "b-2": "not", "b-3": "not", "b-4": "within"})
	})
}

func TestRetentionKeepsTheTargetOfARevert(t *testing.T) {
	behindGate(t, 1, 0, func(_ *testing.T, r *retained) {
		r.judged("", "stable", "b-1")
		r.judged("CVE-1", "stable", "b-2")
		r.judged("CVE-1", "stable", "b-3")
		r.judged("", "stable", "b-4")
		r.wantReasons(map[meta.Tag]string{"b-1": "revert", "b-2": "not", "b-3": "denied", "b-4": "newest", "stable": "same"})
	})
}

func TestAPlainRevertSkipsFailedAndBlockedImages(t *testing.T) {
	behindGate(t, 0, 0, func(t *testing.T, r *retained) {
		r.Auth, r.Registry = permissive{}, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
		revert := func(revision int64) (api.CopiedImage, error) {
			request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", http.NoBody)
			return r.RevertTag(request, api.RevertRequest{Image: "app:stable", Revision: revision})
		}
		good, deleted, failed := r.judged("", "stable"), r.judged("CVE-1", "stable"), r.judged("CVE-1", "stable")
		admissiontest.Block(t, r.Meta, r.judged("", "stable"))
		r.judged("", "stable")
		if err := r.Meta.DeleteManifest(t.Context(), "app", deleted, ""); err != nil {
			t.Fatal(err)
		}
		if i, err := revert(0); i.Digest != good || len(i.Notes) != 3 {
			t.Errorf("a plain revert: %+v, %v", i, err)
		}
		if i, err := revert(3); i.Digest != failed {
			t.Errorf("a revert to a named revision: %+v, %v", i, err)
		}
		admissiontest.Block(t, r.Meta, good)
		if _, err := revert(0); err == nil || !strings.Contains(err.Error(), "push a fixed image") {
			t.Errorf("a revert without a target: %v", err)
		}
	})
}

func TestADeniedTagStaysWhileItsHistoryHasTheLastAdmittedImage(t *testing.T) {
	for _, deny := range []func(*retained, meta.Tag){
		func(r *retained, tag meta.Tag) { r.judged("CVE-1", tag) },
		func(r *retained, tag meta.Tag) { admissiontest.Block(r.tb, r.Meta, r.judged("", tag)) },
	} {
		behindGate(t, 1, 0, func(_ *testing.T, r *retained) {
			r.judged("", "0")
			r.judged("", "1")
			for _, tag := range []meta.Tag{"1", "1", "0", "2"} {
				deny(r, tag)
			}
			r.wantReasons(map[meta.Tag]string{"0": "not", "1": "its history", "2": "newest"})
			r.judged("", "3")
			r.wantReasons(map[meta.Tag]string{"0": "not", "1": "not", "2": "denied", "3": "newest"})
		})
	}
}

func TestAPlainRevertOfADeletedTagSkipsItsFailedImage(t *testing.T) {
	behindGate(t, 0, 0, func(t *testing.T, r *retained) {
		r.Auth, r.Registry = permissive{}, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
		good, failed := r.judged("", "1"), r.judged("CVE-1", "1")
		if err := r.Meta.DeleteManifest(t.Context(), "app", failed, ""); err != nil {
			t.Fatal(err)
		}
		request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", http.NoBody)
		if i, err := r.RevertTag(request, api.RevertRequest{Image: "app:1"}); i.Digest != good || len(i.Notes) != 1 {
			t.Errorf("got %+v, %v; want %s and one note", i, err, good)
		}
	})
}
