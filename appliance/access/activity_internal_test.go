package access

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// activityWorld returns two nodes with the same metadata. Their clock moves with each activity.
func activityWorld(t *testing.T) (log *metatest.Log, start func(server string) *Control) {
	t.Helper()
	log = &metatest.Log{DB: metatest.Open(t).DB}
	store, now := meta.NewStore(log.DB, log, meta.StoreConfig{Now: time.Now}), time.Unix(1_800_000_000, 0)
	return log, func(server string) *Control {
		a := New(Config{Meta: store, Cluster: &cluster.Cluster{Server: server}, Log: slog.New(slog.DiscardHandler)})
		a.Audit = &auditLog{}
		a.Audit.recent.now = func() time.Time { now = now.Add(time.Second); return now }
		a.resumeActivities(t.Context())
		return a
	}
}

// wants checks the references of the last activities.
func (a *Control) wants(t *testing.T, want string) {
	t.Helper()
	all, err := a.Activities()
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, one := range all {
		got = append(got, one.Reference)
	}
	if text := strings.Join(got, " "); text != want {
		t.Errorf("the last activities are %q, want %q", text, want)
	}
}

func TestActivitiesOfAllNodesSurviveARestart(t *testing.T) {
	log, start := activityWorld(t)
	first, second := start("first"), start("second")
	push := func(a *Control, tag string) {
		a.Audit.recent.add(api.Activity{Act: "push", Reference: tag, Result: "done"})
	}
	push(first, "1")
	push(second, "2")
	first.wants(t, "1")
	log.Before = func(context.Context) error { return errors.New("there is no leader") }
	first.saveActivities(t.Context())
	log.Before = nil
	push(first, "3")
	first.saveActivities(t.Context())
	second.saveActivities(t.Context())
	push(first, "4")
	first.wants(t, "4 3 2 1")
	second.wants(t, "3 2 1")
	first = start("first") // which had not saved 4
	push(first, "5")
	first.saveActivities(t.Context())
	second.wants(t, "5 3 2 1")
}

func TestActivitiesAreLimited(t *testing.T) {
	_, start := activityWorld(t)
	a := start("first")
	const all = activitySlots * activitySlot
	for i := range 3 * all {
		a.Audit.recent.add(api.Activity{
			Act: "push", Reference: fmt.Sprint(i), Result: "failed", Why: strings.Repeat("\x00", 2*activityText),
		})
		if i%150 == 0 {
			a.saveActivities(t.Context())
		}
	}
	a.saveActivities(t.Context())
	for _, a := range []*Control{a, start("first")} {
		got, err := a.Activities()
		if err != nil || len(got) > all || len(got) < activitySlots*30 || got[0].Reference != fmt.Sprint(3*all-1) {
			t.Errorf("%d activities (%v)", len(got), err)
		}
	}
}

// TestARefusedPushIsOneActivity sends what a client sends that may not push: it begins with each layer.
func TestARefusedPushIsOneActivity(t *testing.T) {
	_, start := activityWorld(t)
	l := &start("first").Audit.recent
	for _, from := range []string{"192.0.2.7:1", "192.0.2.7:2", "192.0.2.7:3"} {
		l.registry(from, "ann", registry.Event{
			Action: registry.Push, Object: registry.ObjectBlob, Repo: "a/b", Status: http.StatusForbidden,
		})
	}
	l.registry("192.0.2.7:1", "ann", registry.Event{
		Action: registry.Push, Object: registry.ObjectBlob, Repo: "a/c", Status: http.StatusCreated,
	})
	if len(l.added) != 1 || l.added[0].Result != "denied" || l.added[0].Repository != "a/b" {
		t.Errorf("the activities are %+v", l.added)
	}
}
