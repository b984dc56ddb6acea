package imagestream_test

import (
	"net/http"
	"testing"

	"skerry.dev/skerry/kube/imagestream"
)

// A tag can vanish from its stream while the Syncer does not watch. If a user has deleted it, it must stay deleted. If
// a restore of the cluster has lost it, the Syncer must create it again. The marker tells these cases apart: after a
// restore, the counter in the cluster's ConfigMap is behind the counter in the registry (ADR 168).
//
// Each test begins with shop: the registry and the cluster have the tag shop/app:v, and no Syncer runs.

var (
	shopTag         = spot{"shop/app", "v"}
	markerForbidden = map[string]int{"GET": http.StatusForbidden, "POST": http.StatusForbidden}
)

func TestARetryRestoresOnlyWhatWasRequested(t *testing.T) {
	w, shopImage := shop(t)
	stopSyncer := w.run()
	teamImage := w.push("team/app", "v", "secret")
	w.awaitStreamTag("team/app:v", teamImage)
	thirdImage := w.push("third/app", "v", "secret")
	w.awaitStreamTag("third/app:v", thirdImage)
	w.settled()

	// Users delete all three streams while no Syncer runs.
	stopSyncer()
	w.deleteStream("shop/app")
	w.deleteStream("team/app")
	w.deleteStream("third/app")

	// A retry for a project, as in an adoption, restores only that project's stream.
	w.must(imagestream.Retry(t.Context(), w.Store, "team"))
	w.must(imagestream.Retry(t.Context(), w.Store, "third"))
	w.startSyncer()
	w.wantOnlyInRegistry(shopTag)

	// A retry for all projects restores the rest.
	w.must(imagestream.Retry(t.Context(), w.Store, ""))
	w.awaitStreamTag("shop/app:v", shopImage)
}

func TestARestoreIsFoundEvenIfTheWatchIsLate(t *testing.T) {
	w, _ := shop(t)
	w.startSyncer()
	backup := w.markerNow()

	// A push after the backup creates a stream, and raises the marker.
	teamImage := w.push("team/app", "v", "after the backup")
	w.awaitStreamTag("team/app:v", teamImage)
	w.awaitCounterAbove(backup)

	// The restore loses that stream, but the watch does not report it.
	w.holdWatchEvents()
	w.restoreCluster(backup, "team/app")

	// Another push makes the Syncer read the old marker. If the Syncer raised it now, the restore would stay hidden.
	w.push("shop/app", "later", "later")
	w.until("the marker is read", func() bool { return w.markerNow().reads > 0 })

	// The next list lacks the stream, and the marker is still behind. So the Syncer creates the stream again.
	w.dropWatchEvents()
	w.awaitStreamTag("team/app:v", teamImage)
}

func TestAMarkerThatFails(t *testing.T) {
	for name, c := range map[string]struct {
		statuses       map[string]int
		onlyInRegistry []spot
	}{
		// Without the permission, the Syncer cannot rule out a restore, so it creates the tag again.
		"forbidden": {markerForbidden, nil},
		"read-only": {map[string]int{"PATCH": http.StatusForbidden}, nil},
		// A server error only postpones the decision.
		"unavailable": {map[string]int{"GET": http.StatusInternalServerError}, []spot{shopTag}},
	} {
		t.Run(name, func(t *testing.T) {
			w, shopImage := shop(t)
			w.failMarker(c.statuses)
			stopSyncer := w.startSyncer()

			// The tag vanishes while no Syncer runs.
			stopSyncer()
			w.deleteStreamTag("shop/app", "v")
			w.startSyncer()
			w.wantOnlyInRegistry(c.onlyInRegistry...)

			// The API works again, and has no ConfigMap. That counts as a restore.
			w.resetMarker()
			w.awaitStreamTag("shop/app:v", shopImage)
		})
	}
}

func TestALatePermissionForTheMarkerUndoesNoDeletion(t *testing.T) {
	w, _ := shop(t)
	w.failMarker(markerForbidden)
	stopSyncer := w.startSyncer()

	// No tag is missing when the permission arrives, so the Syncer creates the marker.
	w.grantMarker()

	// A user deletes the tag while no Syncer runs. The marker shows no restore, so the tag stays deleted.
	stopSyncer()
	w.deleteStreamTag("shop/app", "v")
	w.startSyncer()
	w.wantOnlyInRegistry(shopTag)
}

func TestALatePermissionForTheMarkerHidesNoRestore(t *testing.T) {
	w, shopImage := shop(t)
	w.failMarker(markerForbidden)
	w.startSyncer()

	// A restore loses the stream, but the watch does not report it.
	w.holdWatchEvents()
	w.deleteStream("shop/app")

	// A tag is missing when the permission arrives, so the Syncer must not create the marker yet.
	w.grantMarker()

	// The next list lacks the stream, and there is no marker. So the Syncer creates the stream again.
	w.dropWatchEvents()
	w.awaitStreamTag("shop/app:v", shopImage)
}
