package history_test

import (
	"cmp"
	"errors"
	"flag"
	"maps"
	"slices"
	"testing"
	"testing/synctest"

	"skerry.dev/skerry/appliance/cluster/history"
	"skerry.dev/skerry/test/rounds"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed of the model")
	seeds     = flag.Uint64("seeds", 0, "the number of seeds of the model; 0 means the default")
)

func TestModel(t *testing.T) {
	count := cmp.Or(*seeds, rounds.Of[uint64](30, 200))
	for name, play := range map[string]func(*world, *machine){
		"one history":        playOneHistory,
		"copies":             func(w *world, _ *machine) { playCopies(w, copyOptions{}) },
		"copies and faults":  func(w *world, _ *machine) { playCopies(w, copyOptions{faults: true}) },
		"copies with memory": func(w *world, _ *machine) { playCopies(w, copyOptions{memory: true}) },
		"restored backups":   playRestoredBackups,
		"backups of copies":  playBackupsOfCopies,
		"a restored copy":    playRestoredCopy,
		"peers":              playPeers,
	} {
		t.Run(name, func(t *testing.T) {
			for seed := *firstSeed; seed < *firstSeed+count; seed++ {
				synctest.Test(t, func(t *testing.T) {
					w, m := newWorld(t, seed)
					defer w.end(seed)
					play(w, m)
				})
			}
		})
	}
}

func (w *world) end(seed uint64) {
	for _, m := range w.machines {
		m.endJob()
	}
	if w.Failed() {
		w.Logf("to repeat: make clones-model SEED=%d SEEDS=1", seed)
	}
}

// A registry crashes, changes its leader, is restored and is rolled back. It never warns, and frees space in the end.
// A move is a stop and a start, because the product knows nothing of machines.
func playOneHistory(w *world, m *machine) {
	w.faulty = true
	backups := []disk{m.clone()}
	act := func() {
		switch x := w.IntN(100); {
		case !m.on && x < 20:
			w.deliverLate() // a restore takes longer than any request
			m.restore(backups[w.IntN(len(backups))])
		case !m.on && x < 40:
			m.startOldRelease()
		case !m.on:
			m.start()
		case x < 55:
			m.push()
		case x < 65:
			backups = append(backups, m.clone())
		case x < 75:
			m.elect()
		case x < 88:
			m.stop()
		default:
			m.crash()
		}
	}
	for range 30 {
		w.round(func(m *machine) {
			if errors.Is(m.approve(), history.ErrForked) || m.guard.Forked() {
				w.Errorf("false alarm: the marks %v, the history %v", w.marks, m.history())
			}
		}, act)
	}
	if m.guard == nil {
		m.start()
	}
	w.settle()
	if err := m.approve(); err != nil || len(w.marks) != 1 {
		w.Errorf("in the end, deletions get %v, and the marks are %v", err, w.marks)
	}
}

type copyOptions struct{ faults, memory bool }

func playCopies(w *world, o copyOptions) {
	w.settle()
	w.faulty = o.faults
	act := func() {
		switch m, x := w.anyMachine(), w.IntN(100); {
		case x < 10 && len(w.machines) < 4:
			if o.memory && m.on {
				m.cloneWithMemory()
			} else {
				w.add(m.disk)
			}
		case !m.on && x < 50:
			m.start()
		case !m.on:
		case x < 30:
			m.push()
		case x < 38:
			m.stop()
		case x < 44:
			m.crash()
		}
	}
	for range 20 {
		w.round(func(m *machine) {
			if w.chance(50) {
				m.check()
			} else if m.approve() == nil && !o.memory {
				w.judgeDeletion(m)
			}
		}, act)
	}
	if len(w.machines) > 1 {
		w.resolveFork()
	}
}

func (w *world) judgeDeletion(m *machine) {
	for _, other := range w.machines {
		switch {
		case other == m || w.Failed():
		case !m.log.continues(other.marked):
			w.Error("a copy deletes the blobs that another history has pushed")
		case other.hasShown && !w.faulty:
			w.Error("a copy deletes beside a running one")
		}
	}
}

// resolveFork expects that all running copies warn, and that a claim helps only if the others are off.
func (w *world) resolveFork() {
	for _, m := range w.machines {
		if !m.on {
			m.start()
		}
		m.push()
	}
	w.settle()
	puts := w.puts
	for _, m := range w.machines {
		if !m.guard.Forked() || m.approve() == nil {
			w.Fatal("a running copy does not warn")
		}
	}
	if w.settle(); w.puts != puts {
		w.Fatal("idle copies write marks")
	}
	chosen := w.anyMachine()
	chosen.claim()
	for range 4 {
		if w.round((*machine).check, func() {}); chosen.approve() == nil {
			w.Fatal("a claim overrides a running copy")
		}
	}
	for _, m := range w.machines {
		if m != chosen {
			m.stop()
		}
	}
	chosen.claim()
	w.settle()
	w.must(chosen.approve())
}

// A backupDir prunes as a backup directory does, and knows the disk behind each snapshot.
type backupDir struct {
	history.Directory
	disks map[int]disk
}

func (d *backupDir) add(m *machine, keep int) (warns bool) {
	var h history.History
	if m.guard != nil {
		h = m.history()
	}
	next := d.Next(h)
	spared := d.OfCopies(next)
	d.disks[next.Number] = m.clone()
	d.Directory = append(d.Directory, next)
	for i, s := range slices.Backward(d.Directory) {
		if slices.Contains(spared, s.Number) {
			continue
		}
		if keep--; keep < 0 {
			d.Directory = slices.Delete(d.Directory, i, i+1)
		}
	}
	return spared != nil
}

func playRestoredBackups(w *world, m *machine) {
	d := backupDir{disks: map[int]disk{}}
	for range 60 {
		switch x := w.IntN(100); {
		case x < 10 && len(d.disks) > 0:
			m.restore(d.disks[1+w.IntN(len(d.disks))])
			m.start()
		case x < 15:
			m.crash()
			m.startOldRelease()
		case x < 30:
			m.start()
		case x < 60:
			m.push()
		default:
			if keep := 1 + w.IntN(4); d.add(m, keep) || d.Forks() != nil || len(d.Directory) > keep {
				w.Fatalf("false alarm: %+v", d.Directory)
			}
		}
	}
}

func playBackupsOfCopies(w *world, original *machine) {
	d := backupDir{disks: map[int]disk{}}
	last := map[*machine]eventLog{}
	has := func(is func(eventLog) bool) bool {
		return slices.ContainsFunc(d.Directory, func(s history.Snapshot) bool { return is(d.disks[s.Number].log) })
	}
	for range 60 {
		switch m, x := w.anyMachine(), w.IntN(100); {
		case x < 10 && len(w.machines) < 3:
			w.add(m.disk).start()
		case x < 30:
			m.start()
		case x < 60:
			m.push()
		default:
			m.appendEntry() // the record of the last backup
			warns := d.add(m, 1+w.IntN(3))
			last[m] = m.log
			forked := has(func(l eventLog) bool { return !m.log.continues(l) })
			if warns != forked || (d.Forks() != nil) != forked {
				w.Fatalf("forked: %t, but the backup warns: %t, and a restore finds %v", forked, warns, d.Forks())
			}
		}
		for _, backedUp := range last {
			if !has(func(l eventLog) bool { return l.continues(backedUp) }) {
				w.Fatal("a history has lost its last snapshot")
			}
		}
	}
	original.claim()
	if d.add(original, 1) || len(d.Directory) != 1 {
		w.Fatalf("a claim leaves %+v", d.Directory)
	}
	if other := w.anyMachine(); other != original {
		if other.push(); !d.add(other, 1) || !d.add(original, 1) {
			w.Fatal("a claim hides a copy that continues")
		}
	}
}

// A backup is restored while its original continues. The directory shows that with the original's next backup.
func playRestoredCopy(w *world, original *machine) {
	d := backupDir{disks: map[int]disk{}}
	last := map[*machine]int{}
	backUp := func(m *machine) (warns bool) {
		if w.chance(20) {
			m.start()
		}
		if w.chance(50) {
			m.push()
		}
		warns = d.add(m, 1+w.IntN(3))
		last[m] = len(d.disks)
		return warns
	}
	for range 1 + w.IntN(3) {
		backUp(original)
	}
	restored := w.add(disk{})
	restored.restore(d.disks[1+w.IntN(len(d.disks))])
	restored.start()
	if backUp(restored) || !backUp(original) {
		w.Fatalf("the first warning must be that of the original: %+v", d.Directory)
	}
	for range 20 {
		warns := backUp(w.anyMachine())
		var choices []int
		for _, s := range d.Forks() {
			choices = append(choices, s.Number)
		}
		if want := slices.Sorted(maps.Values(last)); !warns || !slices.Equal(choices, want) {
			w.Fatalf("the backup warns: %t, and a restore offers %v, want %v", warns, choices, want)
		}
	}
	chosen := w.anyMachine()
	chosen.claim()
	if d.add(chosen, 1) || len(d.Directory) != 1 {
		w.Fatalf("a claim leaves %+v", d.Directory)
	}
}

// Each earlier state of a machine stands for a follower that lags.
func playPeers(w *world, _ *machine) {
	type view struct {
		history.History
		log eventLog
	}
	var views []view
	for range 30 {
		m := w.anyMachine()
		switch x := w.IntN(100); {
		case x < 10:
			m.beginRun() // a term that ends without a run can hide a fork
			w.add(m.disk).start()
		case x < 25:
			m.beginRun()
			m.elect()
		case x < 60:
			m.beginRun()
		default:
			m.push()
		}
		views = append(views, view{m.history(), m.log})
	}
	for _, a := range views {
		for _, b := range views {
			forked := !a.log.continues(b.log) && !b.log.continues(a.log)
			switch found := a.Forked(b.History); {
			case found && !forked:
				w.Fatalf("false alarm: %v and %v", a, b)
			case !found && forked && a.Current && b.Current:
				w.Fatalf("unnoticed fork: %v and %v", a, b)
			case found && a.Precedes(b.History) == b.Precedes(a.History):
				w.Fatalf("no agreement: %v and %v", a, b)
			}
		}
	}
}
