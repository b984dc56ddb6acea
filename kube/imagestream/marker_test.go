package imagestream_test

import (
	"crypto/rand"
	"encoding/json"
	"net/http"
	"slices"
	"testing"

	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/meta"
)

// A markerObject is the registry's ConfigMap in a world.
type markerObject struct {
	data     map[string]string // nil if it does not exist
	failures map[string]int    // statuses, by method
	reads    int
}

func (w *world) serveMarker(rw http.ResponseWriter, r *http.Request) {
	var body struct {
		Metadata struct{ ResourceVersion string }
		Data     map[string]string
	}
	_ = json.NewDecoder(r.Body).Decode(&body) // a GET has none
	w.mu.Lock()
	defer w.mu.Unlock()
	if r.Method == http.MethodGet {
		w.marker.reads++
	}
	switch code := w.marker.failures[r.Method]; {
	case code != 0:
		w.fail(rw, code)
		return
	case w.marker.data == nil && r.Method != http.MethodPost:
		w.fail(rw, http.StatusNotFound)
		return
	case r.Method != http.MethodGet && body.Metadata.ResourceVersion != w.marker.data["counter"]:
		w.fail(rw, http.StatusConflict)
		return
	case r.Method != http.MethodGet:
		w.marker.data = body.Data
	}
	w.answer(rw, http.StatusOK, map[string]any{
		"apiVersion": "v1", "kind": "ConfigMap", "data": w.marker.data,
		"metadata": map[string]string{"resourceVersion": w.marker.data["counter"]},
	})
}

// settled waits until the Syncer has seen all changes, has checked the marker, and has sent all messages.
func (w *world) settled() {
	w.t.Helper()
	w.watched()
	for range 2 { // only a pass sends a manifest without a tag, and the first pass may have begun too early
		w.push("marker/app", "", rand.Text())
		w.until("nothing waits", w.idle)
	}
}

func (w *world) unlisted() (all []spot) {
	u := imagestream.Unlisted{Streams: w.node()}
	w.must(w.node().Each(w.t.Context(), "", u.Note))
	w.must(u.Find(w.t.Context(), func(repo meta.RepoName, tag meta.Tag) { all = append(all, spot{repo, tag}) }))
	return all
}

func TestARetryRestoresOnlyWhatWasRequested(t *testing.T) {
	w, d := shop(t)
	stop := w.run()
	w.has("team/app", "v", w.push("team/app", "v", "secret"))
	w.has("third/app", "v", w.push("third/app", "v", "secret"))
	w.settled()
	stop()
	w.with(func() { w.dropLocked("shop/app"); w.dropLocked("team/app"); w.dropLocked("third/app") })
	w.must(imagestream.Retry(t.Context(), w.Store, "team")) // as an adoption does
	w.must(imagestream.Retry(t.Context(), w.Store, "third"))
	w.run()
	w.settled()
	if got, want := w.unlisted(), []spot{{"shop/app", "v"}}; !slices.Equal(got, want) {
		t.Errorf("unlisted: %v, want %v", got, want)
	}
	w.must(imagestream.Retry(t.Context(), w.Store, ""))
	w.has("shop/app", "v", d)
}

func TestARestoreIsFoundEvenIfTheWatchIsLate(t *testing.T) {
	w, _ := shop(t)
	w.run()
	w.settled()
	var backup map[string]string
	w.with(func() { backup = w.marker.data })
	d := w.push("team/app", "v", "after the backup")
	w.has("team/app", "v", d)
	w.until("the marker is raised", func() bool {
		r, _ := w.Resource("ImageStreamMarker", "", "cluster")
		var stored struct{ Counter json.Number }
		w.must(json.Unmarshal(r.Doc, &stored))
		now, _ := stored.Counter.Int64()
		before, _ := json.Number(backup["counter"]).Int64()
		return now > before
	})
	w.show(0)
	w.with(func() { w.dropLocked("team/app"); w.marker = markerObject{data: backup} })
	w.push("shop/app", "later", "later")
	w.until("the marker is read", func() (is bool) { w.with(func() { is = w.marker.reads > 0 }); return is })
	w.expire()
	w.has("team/app", "v", d)
}

func TestAMarkerThatFails(t *testing.T) {
	for name, c := range map[string]struct {
		failures map[string]int
		restores bool
	}{
		"forbidden":   {map[string]int{"GET": 403, "POST": 403}, true},
		"read-only":   {map[string]int{"PATCH": 403}, true},
		"unavailable": {map[string]int{"GET": 500}, false},
	} {
		t.Run(name, func(t *testing.T) {
			w, d := shop(t)
			w.with(func() { w.marker.failures = c.failures })
			stop := w.run()
			w.settled()
			stop()
			w.tag("shop/app", "v")
			w.run()
			w.settled()
			if restored := len(w.unlisted()) == 0; restored != c.restores {
				t.Errorf("restored: %v, want %v", restored, c.restores)
			}
			w.with(func() { w.marker = markerObject{} }) // an error has only postponed the decision
			w.has("shop/app", "v", d)
		})
	}
}

// grantMarker permits the ConfigMap, and waits until the Syncer has handled that.
func (w *world) grantMarker() {
	w.t.Helper()
	w.with(func() { w.marker = markerObject{} })
	w.until("the marker is read twice", func() (is bool) {
		w.push("marker/app", "", rand.Text())
		w.with(func() { is = w.marker.reads > 1 })
		return is
	})
}

func TestALatePermissionForTheMarkerUndoesNoDeletion(t *testing.T) {
	w, _ := shop(t)
	w.with(func() { w.marker.failures = map[string]int{"GET": 403, "POST": 403} })
	stop := w.run()
	w.settled()
	w.grantMarker()
	stop()
	w.tag("shop/app", "v")
	w.run()
	w.settled()
	if got, want := w.unlisted(), []spot{{"shop/app", "v"}}; !slices.Equal(got, want) {
		t.Errorf("unlisted: %v, want %v", got, want)
	}
}

func TestALatePermissionForTheMarkerHidesNoRestore(t *testing.T) {
	w, d := shop(t)
	w.with(func() { w.marker.failures = map[string]int{"GET": 403, "POST": 403} })
	w.run()
	w.settled()
	w.show(0)
	w.with(func() { w.dropLocked("shop/app") })
	w.grantMarker()
	w.expire()
	w.has("shop/app", "v", d)
}
