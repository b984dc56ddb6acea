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
	"skerry.dev/skerry/appliance/auth"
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
		a.Audit = &auditLog{log: a.Log}
		a.Audit.initActivities(func() time.Time { now = now.Add(time.Second); return now })
		a.resumeActivities(t.Context())
		return a
	}
}

// wants checks the references of the last activities.
func (a *Control) wants(t *testing.T, want string) {
	t.Helper()
	history, err := a.History()
	if err != nil {
		t.Fatal(err)
	}
	if !history.CompleteSince.IsZero() {
		t.Error("a short list counts as truncated")
	}
	var got []string
	for _, one := range history.Activities {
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
			Act: "push", Reference: fmt.Sprint(i), Result: "failed", Why: strings.Repeat("\x00", activityText),
		})
		if i%150 == 0 {
			a.saveActivities(t.Context())
		}
	}
	a.saveActivities(t.Context())
	for _, a := range []*Control{a, start("first")} {
		history, err := a.History()
		got := history.Activities
		if len(history.omissions(api.ActivityQuery{})) != 1 || history.CompleteSince.Before(got[len(got)-1].Time) {
			t.Errorf("the list claims to be complete since %v", history.CompleteSince)
		}
		if notes := history.omissions(api.ActivityQuery{From: "2100-01-01"}); notes != nil {
			t.Errorf("later days have the notes %q", notes)
		}
		if err != nil || len(got) > all || len(got) < activitySlots*30 || got[0].Reference != fmt.Sprint(3*all-1) {
			t.Errorf("%d activities (%v)", len(got), err)
		}
	}
}

// TestARefusedPushIsOneActivity sends what a client sends that may not push: it begins with each layer.
func TestARefusedPushIsOneActivity(t *testing.T) {
	_, start := activityWorld(t)
	a := start("first").Audit
	l := &a.unidentified
	for _, from := range []string{"192.0.2.7:1", "192.0.2.7:2", "192.0.2.7:3"} {
		a.addEvent(from, "ann", registry.Event{
			Action: registry.Push, Object: registry.ObjectBlob, Repo: "a/b", Status: http.StatusForbidden,
		})
	}
	a.addEvent("192.0.2.7:1", "ann", registry.Event{
		Action: registry.Push, Object: registry.ObjectBlob, Repo: "a/c", Status: http.StatusCreated,
	})
	if a.recent.added != nil || len(l.added) != 1 || l.added[0].Result != "denied" || l.added[0].Repository != "a/b" {
		t.Errorf("the activities are %+v", l.added)
	}
}

func TestStrangersHideNeitherChangesNorOtherRefusals(t *testing.T) {
	_, start := activityWorld(t)
	a := start("first")
	var log strings.Builder
	a.Audit.log = slog.New(slog.NewTextHandler(&log, nil))
	record := func(who, how string, status int) {
		a.RecordRegistry(new(http.Request), registry.Event{
			Action: registry.Push, Caller: registry.Caller{Name: who, How: how}, Repo: "a/b", Status: status,
		})
	}
	record("pusher", "token", http.StatusCreated)
	const minutes = 25
	for minute := range minutes {
		for i := range refusalsPerClass + 7 {
			a.Audit.loginFailed(t.Context(), auth.Failure{Name: fmt.Sprint(minute, i), Address: fmt.Sprintf("192.0.2.%d:1", i)})
		}
		if minute == 0 {
			for range refusalsPerClass {
				record("noisy", "token", http.StatusForbidden)
			}
			record("quiet", "token", http.StatusForbidden)
		}
		a.saveActivities(t.Context())
	}
	for text, want := range map[string]int{
		"act=login": minutes * refusalsPerClass, "count=7 ": minutes, "who=noisy": refusalsPerSource, "who=quiet": 1,
	} {
		if got := strings.Count(log.String(), text); got != want {
			t.Errorf("%d records with %s, want %d", got, text, want)
		}
	}
	history, err := start("first").History()
	all := history.Activities
	if notes := history.omissions(api.ActivityQuery{}); !strings.Contains(fmt.Sprint(notes), "too many") {
		t.Errorf("the notes omit the refusals that were only counted: %q", notes)
	}
	if text := fmt.Sprint(all); !strings.Contains(text, "pusher") || !strings.Contains(text, "quiet") {
		t.Errorf("the push or its refusal is not among %d activities (%v)", len(all), err)
	}
}
