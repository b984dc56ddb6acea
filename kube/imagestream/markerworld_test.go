package imagestream_test

import (
	"crypto/rand"
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/meta"
)

// A markerObject is the registry's ConfigMap in a world.
type markerObject struct {
	data     map[string]string // nil if it does not exist
	failures map[string]int    // statuses, by method
	reads    int
}

// serveMarker is the API of the ConfigMap. The counter is also its resource version.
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

// unlisted returns the tags that the registry has, and that their streams lack.
func (w *world) unlisted() (all []spot) {
	u := imagestream.Unlisted{Streams: w.node()}
	w.must(w.node().Each(w.t.Context(), "", u.Note))
	w.must(u.Find(w.t.Context(), func(repo meta.RepoName, tag meta.Tag) { all = append(all, spot{repo, tag}) }))
	return all
}

// startSyncer starts a Syncer, and waits until it has nothing left to do.
func (w *world) startSyncer() (stop func()) {
	w.t.Helper()
	stop = w.run()
	w.settled()
	return stop
}

// deleteStream and deleteStreamTag change the cluster, as a user or a restore does.
func (w *world) deleteStream(repo string)         { w.with(func() { w.dropLocked(repo) }) }
func (w *world) deleteStreamTag(repo, tag string) { w.tag(repo, tag) }

// holdWatchEvents hides all further changes from the Syncer. dropWatchEvents discards the hidden events and ends the
// watch, so that the Syncer lists all streams again.
func (w *world) holdWatchEvents() { w.show(0) }
func (w *world) dropWatchEvents() { w.expire() }

// awaitStreamTag waits until d is the only image of a stream's tag, such as shop/app:v.
func (w *world) awaitStreamTag(name, d string) {
	w.t.Helper()
	repo, tag, _ := strings.Cut(name, ":")
	w.has(repo, tag, d)
}

// wantOnlyInRegistry checks that the streams lack exactly these tags of the registry.
func (w *world) wantOnlyInRegistry(want ...spot) {
	w.t.Helper()
	if got := w.unlisted(); !slices.Equal(got, want) {
		w.t.Errorf("the streams lack %v, want %v", got, want)
	}
}

func (w *world) markerNow() (m markerObject) {
	w.with(func() { m = w.marker })
	return m
}

// failMarker lets the requests for the ConfigMap fail with a status, by method.
func (w *world) failMarker(statuses map[string]int) { w.with(func() { w.marker.failures = statuses }) }

// resetMarker ends the failures, and deletes the ConfigMap.
func (w *world) resetMarker() { w.with(func() { w.marker = markerObject{} }) }

// grantMarker permits the ConfigMap, and waits until the Syncer has handled that.
func (w *world) grantMarker() {
	w.t.Helper()
	w.resetMarker()
	w.until("the marker is read twice", func() bool {
		w.push("marker/app", "", rand.Text())
		return w.markerNow().reads > 1
	})
}

// awaitCounterAbove waits until the registry's counter is higher than that of a backup.
func (w *world) awaitCounterAbove(backup markerObject) {
	w.t.Helper()
	before, _ := json.Number(backup.data["counter"]).Int64()
	w.until("the marker is raised", func() bool {
		r, _ := w.Resource("ImageStreamMarker", "", "cluster")
		var stored struct{ Counter int64 }
		w.must(json.Unmarshal(r.Doc, &stored))
		return stored.Counter > before
	})
}

// restoreCluster returns the cluster to a backup that lacks one stream. The count of reads starts again.
func (w *world) restoreCluster(backup markerObject, lostStream string) {
	w.with(func() {
		w.dropLocked(lostStream)
		w.marker = markerObject{data: backup.data}
	})
}
