package importer_test

import (
	"net/http"
	"testing"

	"skerry.dev/skerry/appliance/remote"
)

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
