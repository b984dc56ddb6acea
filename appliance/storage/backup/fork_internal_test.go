package backup

import (
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/cluster/history"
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
	_, err := d.Restore(t.Context(), 0, data, Options{}, quiet())
	wantError(t, err, "--point 1 (node n1")
	wantError(t, err, "--point 3 (node n1")
	must(d.Restore(t.Context(), 1, data, Options{}, quiet()))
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

// restoredFrom returns the history of a registry that was restored from a backup of h.
func restoredFrom(h history.History) history.History {
	h.Index += history.RestoreSkip
	h.Runs = append(h.Runs, history.Run{First: h.Index, Term: h.Last().Term + 1, Claims: 1, ID: "restored"})
	return h
}

func TestARestoredCopyAndItsOriginalKeepTheirSnapshots(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.past = runs("original")
	s.add(3, "a")
	s.past = restoredFrom(runs("original"))
	s.add(2, "b")
	s.past = runs("original")
	for _, blob := range []string{"c", "d", "e"} { // keeps three, whatever the copy keeps
		if a := s.add(0, blob); a.Forked == "" {
			t.Errorf("the backup does not warn: %+v", a)
		}
	}
	s.past = restoredFrom(runs("original"))
	s.add(1, "f")
	s.want("acdef", 1, 3, 4, 5, 6)
}

func TestAnIsolatedCopyNeedsItsOwnDirectory(t *testing.T) {
	t.Parallel()
	shared := newSite(t)
	shared.past = runs("original")
	shared.add(1, "a")
	shared.isolated = true
	_, err := shared.try(1, "b")
	wantError(t, err, "--isolated")
	shared.want("a", 1)

	own := newSite(t)
	own.add(1, "a") // as 1.4.0 writes it
	own.past = runs("own")
	own.isolated = true
	own.add(1, "b")
	own.add(1, "c")
	own.want("c", 3)
}

func TestTheBackupOfTheOriginalDoesNotCountForARestoredCopy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBox(t)
		b.past = runs("original")
		b.add(7, "a")
		b.past = restoredFrom(b.past)
		b.restart()
		b.after(time.Minute, 1)
	})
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
