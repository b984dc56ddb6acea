package backup

import (
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/cluster/history"
	"skerry.dev/skerry/appliance/config"
)

// runs returns a history. A run with the ID claim is one.
func runs(ids ...string) (h history.History) {
	for _, id := range ids {
		h.Index++
		run := history.Run{First: h.Index, Term: h.Index, ID: id}
		if id == "claim" {
			run.Claims = 1
		}
		h.Runs = append(h.Runs, run)
	}
	return h
}

func TestACloneRemovesNoSnapshotOfItsOriginal(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.past = runs("common", "original")
	s.add(2, "a")
	s.past = runs("common", "clone")
	s.id = "drawn at the first backup of the clone"
	s.add(1, "b")
	if a := s.add(1, "c"); a.Forked == "" {
		t.Errorf("the backup does not warn: %+v", a)
	}
	s.want("ac", 1, 3)

	d := must(OpenDir(s.path))
	data := filepath.Join(t.TempDir(), "data")
	_, err := d.Restore(t.Context(), 0, data, config.Storage{}, quiet())
	wantError(t, err, "--point 1 (node n1")
	wantError(t, err, "--point 3 (node n1")
	must(d.Restore(t.Context(), 1, data, config.Storage{}, quiet()))
	ok(t, d.Close())

	s.past = runs("common", "original")
	s.add(0, "d") // keeps two, whatever the clone keeps
	s.want("acd", 1, 3, 4)
	s.past = runs("common", "original", "claim")
	if a := s.add(0, "e"); a.Forked != "" {
		t.Errorf("the backup warns after a claim: %+v", a)
	}
	s.want("de", 4, 5)
}

func TestTheBackupOfACloneDoesNotCountForTheSchedule(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBox(t)
		b.past = runs("common", "clone")
		b.add(7, "a")
		b.past = runs("common", "original")
		b.restart()
		b.after(time.Minute, 1)
		if len(b.ForkProblems()) != 1 {
			t.Errorf("the problems are %v", b.ForkProblems())
		}
		b.set(func() { b.past = runs("common", "original", "claim") })
		b.after(2*time.Minute, 0)
		if left := b.ForkProblems(); left != nil {
			t.Errorf("a claim leaves %v", left)
		}
	})
}
