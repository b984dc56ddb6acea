package importer_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// look is the time within which the importer notices that a mirror is due.
const look = 5 * time.Second

// hourly returns an Upstream that mirrors the tags with a prefix.
func hourly(prefix string) resource.Upstream {
	return resource.Upstream{Mirror: []resource.Mirror{{
		Repository: "org/app", Every: time.Hour, Settings: "tags " + prefix,
		Tags: func(tag string) bool { return strings.HasPrefix(tag, prefix) },
	}}}
}

func TestAMirrorIsUpdatedOnScheduleAndWhenItsSettingsChange(t *testing.T) {
	inWorld(t, func(w *world) {
		first := w.far.image("v1", "a", "")
		w.far.image("latest", "b", "")
		w.node.set(hourly("v"))
		w.pass(look)
		w.wantTags("v1")
		w.far.image("v2", "c", "")
		w.pass(time.Hour - look)
		w.wantTags("v1")
		w.pass(2 * look)
		w.wantTags("v1", "v2")
		w.node.set(hourly(""))
		w.pass(look)
		w.wantStored("abc")
		if _, kept := w.kept.Load(first); kept {
			w.t.Error("a mirrored image counts as imported by a user, so it would outlast its mirror")
		}
	})
}

func TestAFailedMirrorIsTriedAgainAfterFiveMinutes(t *testing.T) {
	inWorld(t, func(w *world) {
		w.node.set(hourly(""))
		w.pass(look)
		w.far.image("1", "a", "")
		if w.pass(5*time.Minute - look); !w.store.failure.Load() {
			w.t.Error("the status does not have the failure")
		}
		w.wantTags()
		if w.pass(2 * look); w.store.failure.Load() {
			w.t.Error("the status still has the failure")
		}
		w.wantTags("1")
	})
}

func TestOnlyAFailedMirrorIsTriedAgainAfterAChangeOfItsConnection(t *testing.T) {
	inWorld(t, func(w *world) {
		change := func(kind string) {
			_, err := w.meta.PutResource(w.t.Context(), meta.Resource{Kind: kind, Name: "cluster", Doc: []byte("{}")})
			w.must(err)
			w.pass(3 * look)
		}
		w.node.set(hourly(""))
		w.pass(look)
		w.far.image("1", "a", "")
		change(resource.QuotaKind)
		w.wantTags()
		change(resource.ImageKind)
		w.wantTags("1")
		w.far.image("2", "b", "")
		change(resource.SecretKind)
		w.wantTags("1")
	})
}

func TestOneFailingImageDoesNotEndAMirror(t *testing.T) {
	inWorld(t, func(w *world) {
		failing := w.far.image("1", "a", "")
		w.far.failures.Store(failing, &remote.Error{From: source, Status: http.StatusBadGateway})
		w.far.failures.Store(w.far.image("2", "b", ""), &remote.Error{From: source, Status: http.StatusPreconditionFailed})
		w.far.put("3", []byte("no manifest"))
		w.far.image("4+4", "c", "")
		w.far.image("5", "d", "")
		w.node.set(hourly(""))
		if w.pass(look); !w.store.failure.Load() {
			w.t.Error("the status does not have the failure")
		}
		w.wantTags("5")
		w.far.failures.Delete(failing)
		if w.pass(5*time.Minute + look); w.store.failure.Load() {
			w.t.Error("the status has a failure, though another attempt would not help")
		}
		w.wantTags("1", "5")
	})
}

func TestAMirrorWaitsWhileItsUpstreamIsOfflineOrItsLinkIsClosed(t *testing.T) {
	inWorld(t, func(w *world) {
		w.far.image("1", "a", "")
		offline := hourly("")
		offline.Offline = true
		w.node.set(offline)
		w.pass(time.Minute)
		w.node.closed.Store(true)
		w.node.set(hourly(""))
		w.pass(time.Minute)
		w.wantTags()

		// The link closes in the middle of a download. That ends the download, and is no failure.
		w.store.takes.Store(int64(time.Minute))
		w.node.closed.Store(false)
		w.pass(2 * look)
		w.node.closed.Store(true)
		if w.pass(2 * time.Minute); w.store.failure.Load() {
			w.t.Error("the closed link counts as a failure")
		}
		w.wantStored("")
		w.node.closed.Store(false)
		w.pass(time.Minute + look)
		w.wantStored("a")
	})
}

func TestTwoMirrorsOfOneRepositoryKeepTheirSchedules(t *testing.T) {
	inWorld(t, func(w *world) {
		w.far.image("a1", "a", "")
		w.far.image("b1", "b", "")
		both := hourly("a")
		both.Mirror = append(both.Mirror, hourly("b").Mirror...)
		w.node.set(both)
		w.pass(look)
		w.far.image("a2", "c", "")
		w.pass(time.Minute)
		w.wantTags("a1", "b1")
		w.pass(time.Hour)
		w.wantTags("a1", "a2", "b1")
	})
}

// Eviction spares the recorded image.
func TestAMirrorRecordsItsDownload(t *testing.T) {
	inWorld(t, func(w *world) {
		image := w.far.image("v1", "a", "")
		w.store.takes.Store(int64(time.Minute))
		w.node.set(hourly("v"))
		w.pass(2 * look)
		if all, err := w.meta.Resources("MirrorDownload"); len(all) != 1 || string(all[0].Doc) != image.String() {
			w.t.Errorf("during the download: records %v, %v", all, err)
		}
		w.pass(10 * time.Minute)
		if all, err := w.meta.Resources("MirrorDownload"); len(all) > 0 || err != nil {
			w.t.Errorf("after the download: records %v, %v", all, err)
		}
	})
}
