package importer_test

import (
	"encoding/json"
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
)

func signatureTag(d digest.Digest) string { return "sha256-" + d.Encoded() + ".sig" }

// eightPlatforms adds the tag 1, with an attestation for each platform. It returns the index and the platforms.
func (w *world) eightPlatforms() (images []digest.Digest) {
	var entries []ocispec.Descriptor
	for _, name := range []string{"amd64", "arm64", "arm", "386", "ppc64le", "s390x", "riscv64", "mips64le"} {
		d := w.far.image("", name, "")
		images = append(images, d)
		entries = append(entries, ocispec.Descriptor{
			MediaType: ocispec.MediaTypeImageManifest, Digest: d, Platform: &ocispec.Platform{OS: "linux", Architecture: name},
		}, ocispec.Descriptor{
			MediaType: ocispec.MediaTypeImageManifest, Digest: w.far.image("", "about "+name, ""),
			Platform:    &ocispec.Platform{OS: "unknown", Architecture: "unknown"},
			Annotations: map[string]string{"vnd.docker.reference.digest": d.String()},
		})
	}
	payload, err := json.Marshal(map[string]any{"schemaVersion": 2, "manifests": entries})
	w.must(err)
	return append(images, w.far.put("1", payload))
}

// wantRequests checks the requests since its last call.
func (w *world) wantRequests(gets, lookups int64) {
	w.t.Helper()
	if g, l := w.far.gets.Swap(0), w.far.lookups.Swap(0); g != gets || l != lookups {
		w.t.Errorf("%d requests for manifests and %d others, want %d and %d", g, l, gets, lookups)
	}
}

func (w *world) importTag(platforms ...string) (api.ImportReport, error) {
	return w.importer.Import(w.t.Context(), api.ImportRequest{Source: source + ":1", Platforms: platforms}, "ann", nil)
}

func TestOnePlatformCostsThreeManifests(t *testing.T) {
	for listError, lookups := range map[error]int64{nil: 6, remote.ErrNoReferrers: 4} {
		inWorld(t, func(w *world) {
			w.eightPlatforms()
			w.far.listError = listError
			_, err := w.importTag("linux/arm64")
			w.must(err)
			w.wantRequests(3, lookups)
		})
	}
}

func TestRequestsOfAMirror(t *testing.T) {
	for _, c := range []struct {
		signed                                    bool
		gets, first, firstDay, daily, next, later int64
	}{{false, 17, 20, 12, 20, 3, 3}, {true, 26, 37, 20, 28, 20, 11}} {
		inWorld(t, func(w *world) {
			for _, d := range w.eightPlatforms() {
				if c.signed {
					w.far.image(signatureTag(d), d.String(), "")
				}
			}
			w.node.set(hourly(""))
			w.pass(look)
			w.wantRequests(c.gets, c.first)
			w.pass(23 * (time.Hour + look))
			w.wantRequests(0, 23*c.firstDay)
			w.pass(time.Hour + look)
			w.wantRequests(0, c.daily)
			w.pass(time.Hour + look)
			w.wantRequests(0, c.next)
			w.pass(time.Hour + look)
			w.wantRequests(0, c.later)
		})
	}
}

func TestAMirrorFetchesLateAttachments(t *testing.T) {
	inWorld(t, func(w *world) {
		platform := w.far.image("", "a", "")
		w.far.index("1", platform, w.far.image("", "b", ""))
		w.node.set(hourly(""))
		w.pass(look)
		w.far.image("", "c", platform)
		w.far.image(signatureTag(platform), "d", "")
		w.pass(time.Hour + look)
		w.wantStored("abcd")

		w.pass(30 * time.Hour)
		moved := w.far.image(signatureTag(platform), "e", "")
		w.pass(time.Hour + look)
		if at, err := w.meta.ResolveTag(app, meta.Tag(signatureTag(platform))); err != nil || at.Digest != moved {
			w.t.Errorf("the signature tag has not moved: %v", err)
		}
		w.pass(2 * time.Hour)
		w.far.image("", "f", platform)
		w.pass(25 * time.Hour)
		w.wantStored("abcdef")
		w.pass(2 * time.Hour)
		w.far.image("", "g", moved)
		w.pass(26 * time.Hour)
		w.wantStored("abcdefg")
	})
}

func TestAGapStaysInTheStatusOfAMirrorUntilItIsClosed(t *testing.T) {
	inWorld(t, func(w *world) {
		referrer := w.far.image("", "b", w.far.image("1", "a", ""))
		w.far.failures.Store(referrer, errMissing)
		w.node.set(hourly(""))
		if w.pass(30 * time.Hour); !w.store.failure.Load() {
			w.t.Error("the status does not have the gap")
		}
		w.wantTags("1")
		w.far.failures.Delete(referrer)
		if w.pass(time.Hour + look); w.store.failure.Load() {
			w.t.Error("the status still has the gap")
		}
		w.wantStored("ab")
	})
}

func TestAThrottledImportSetsNoTagAndResumes(t *testing.T) {
	inWorld(t, func(w *world) {
		tag := signatureTag(w.eightPlatforms()[0])
		signature := w.far.image(tag, "s", "")
		busy := &remote.Error{From: source, Status: http.StatusTooManyRequests}
		w.far.failures.Store(signature, busy)
		if _, err := w.importTag(); !errors.Is(err, busy) {
			w.t.Errorf("got %v, want the 429", err)
		}
		w.wantTags()
		w.wantRequests(18, 21)
		w.far.failures.Delete(signature)
		_, err := w.importTag()
		w.must(err)
		w.wantTags("1", meta.Tag(tag))
		w.wantRequests(1, 22)
	})
}

func TestAStaleListOfReferrersIsNamed(t *testing.T) {
	inWorld(t, func(w *world) {
		w.far.image("", "b", w.far.image("1", "a", ""))
		w.far.listError = &remote.Error{From: source, Err: remote.ErrStale}
		if report, err := w.importTag(); err != nil || len(report.Lacking) == 0 {
			w.t.Errorf("report %+v (%v), want a gap", report, err)
		}
		w.wantStored("ab")
	})
}

func TestSignaturesComeFromAProxyThatDoesNotListThem(t *testing.T) {
	inWorld(t, func(w *world) {
		w.far.unlisted = true
		platform := w.far.image("", "a", "")
		w.far.image(signatureTag(w.far.index("1", platform, platform)), "b", "")
		w.far.image(signatureTag(platform), "c", "")
		_, err := w.importTag()
		w.must(err)
		w.wantStored("abc")
	})
}

func TestALongRunListsTheTagsAgain(t *testing.T) {
	inWorld(t, func(w *world) {
		w.store.takes.Store(int64(5 * time.Minute))
		w.numbered(remote.ImagesMax)
		w.far.image("1", "a", "")
		w.far.image("2", "b", "")
		w.node.set(hourly(""))
		w.pass(time.Minute)
		w.far.image("sha256-"+w.far.image("2", "c", "").Encoded()+".att", "d", "")
		w.pass(20 * time.Minute)
		w.wantStored("acd")
	})
}

func TestPartsThatArePrunedDuringTheDownloadComeBack(t *testing.T) {
	inWorld(t, func(w *world) {
		w.store.takes.Store(int64(time.Minute))
		referrer := w.far.image("", "b", w.far.image("1", "a", ""))
		w.node.set(hourly(""))
		w.pass(2 * look)
		w.wantTags()
		w.must(w.meta.DeleteManifest(w.t.Context(), app, referrer, "pruner"))
		w.pass(3 * time.Minute)
		w.wantTags("1")
		_, _, err := w.meta.StatManifest(app, referrer)
		w.must(err)
	})
}

func TestALostImageIsInTheStatusOfAMirror(t *testing.T) {
	inWorld(t, func(w *world) {
		w.far.lose(w.far.image("1", "a", ""))
		w.far.image("2", "b", "")
		w.node.set(hourly(""))
		if w.pass(look); !w.store.failure.Load() {
			w.t.Error("the status does not have the lost image")
		}
		w.far.image("1", "a", "")
		if w.pass(time.Hour + look); w.store.failure.Load() {
			w.t.Error("the status still has the lost image")
		}
		w.wantTags("1", "2")
	})
}
