package importer_test

import (
	"net/http"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/remote"
)

var errBlocked = &remote.Error{From: source, Status: http.StatusPreconditionFailed}

func TestAnImageArrivesWithoutABlockedAttachment(t *testing.T) {
	for status, arrives := range map[int]bool{
		http.StatusPreconditionFailed: true, http.StatusTooManyRequests: false, http.StatusBadGateway: false,
	} {
		inWorld(t, func(w *world) {
			sbom := w.far.image("", "sbom", w.far.image("1", "app", ""))
			w.far.failures.Store(sbom, &remote.Error{From: source, Status: status})
			if r, err := w.importTag(); (err == nil) != arrives || arrives && len(r.Lacking) != 1 {
				w.t.Errorf("after %d: the error is %v, and the image lacks %q", status, err, r.Lacking)
			}
		})
	}
}

func TestAMirrorLeavesOutBlockedAttachments(t *testing.T) {
	inWorld(t, func(w *world) {
		w.far.failures.Store(w.far.image("", "x", w.far.image("1", "a", "")), errBlocked)
		w.far.image("", "y", w.far.image("2", "b", ""))
		w.store.blocked.Store(digest.FromString("y"), true)
		w.node.set(hourly(""))
		w.pass(look)
		w.wantTags("1", "2")
		w.wantStored("ab")
		if !w.store.failure.Load() {
			w.t.Error("the status does not have the missing parts")
		}
	})
}
