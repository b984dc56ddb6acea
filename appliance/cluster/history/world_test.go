package history_test

import (
	"context"
	"errors"
	"iter"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/cluster/history"
	"skerry.dev/skerry/appliance/wait"
)

const checkEvery = 30 * time.Second

var errLost = errors.New("the request or its response is lost")

// An eventLog has a unique number for each entry. The oracle compares entire logs, which the product never sees.
type eventLog []int

func (l eventLog) continues(past eventLog) bool {
	return len(past) <= len(l) && slices.Equal(l[:len(past)], past)
}

// A disk is what a copy of a machine has.
type disk struct {
	log     eventLog
	skipped uint64 // indexes, by restores
	term    uint64
	pushes  uint64
	secrets map[string][]byte
}

func (d disk) clone() disk {
	d.log, d.secrets = slices.Clone(d.log), maps.Clone(d.secrets)
	return d
}

// A world has machines that share a bucket. Only one of them acts at a time, so a seed repeats a run.
type world struct {
	*testing.T
	*rand.Rand
	machines []*machine
	events   int

	marks       []string
	puts        int
	faulty      bool     // requests fail, lose their response, or arrive late
	late        []func() // requests that are still on their way
	putError    error
	putDelay    time.Duration // before putError
	removeError error
}

func newWorld(t *testing.T, seed uint64) (*world, *machine) {
	w := &world{T: t, Rand: rand.New(rand.NewPCG(seed, 0))}
	m := w.add(disk{secrets: map[string][]byte{}})
	m.start()
	return w, m
}

// add adds a machine with a copy of a disk. It is off.
func (w *world) add(d disk) *machine {
	m := &machine{w: w, disk: d.clone()}
	w.machines = append(w.machines, m)
	return m
}

func (w *world) chance(percent int) bool { return w.IntN(100) < percent }

func (w *world) anyMachine() *machine { return w.machines[w.IntN(len(w.machines))] }

func (w *world) must(err error) {
	w.Helper()
	if err != nil {
		w.Fatal(err)
	}
}

// round lets one interval pass. Each machine runs job. Their requests interleave with each other, and with act.
func (w *world) round(job func(*machine), act func()) {
	for range w.IntN(4) {
		act()
	}
	for _, m := range w.machines {
		m.begin(job)
	}
	for slices.ContainsFunc(w.machines, (*machine).busy) {
		w.anyMachine().step()
		if w.chance(10) {
			act()
		}
		if len(w.late) > 0 && w.chance(10) {
			w.late[0]()
			w.late = w.late[1:]
		}
	}
	wait.For(w.Context(), checkEvery)
}

// settle ends the faults, and lets four intervals pass.
func (w *world) settle() {
	w.faulty = false
	w.deliverLate()
	for range 4 {
		w.round((*machine).check, func() {})
	}
}

func (w *world) deliverLate() {
	for _, request := range w.late {
		request()
	}
	w.late = nil
}

// A machine is a registry with the real recorder and guard. It implements their store and their bucket.
type machine struct {
	w *world
	disk
	on       bool
	first    uint64 // of the term
	recorder *history.Recorder
	guard    *history.Guard // nil while the machine is off, or runs release 1.4.0

	marked   eventLog // as of the last mark that has reached the bucket
	read     eventLog // as of the last read of the history
	hasShown bool     // this process has written a mark

	resume func() (struct{}, bool) // continues the job; nil if there is none
	cancel func()
	pause  func(struct{}) bool
}

func (m *machine) appendEntry() {
	m.w.events++
	m.log = append(m.log, m.w.events)
}

func (m *machine) push() {
	m.pushes++
	m.appendEntry()
}

func (m *machine) elect() {
	m.term++
	m.appendEntry()
	m.first, _ = m.Position()
}

func (m *machine) startOldRelease() {
	m.on = true
	m.elect()
}

func (m *machine) start() {
	m.startOldRelease()
	m.newProcess()
	m.beginRun()
}

func (m *machine) newProcess() {
	m.recorder = &history.Recorder{
		Store: m, Term: func() (uint64, uint64) { return m.term, m.first },
		Confirm: func(context.Context) error { return nil },
	}
	m.guard = &history.Guard{Recorder: m.recorder, Bucket: m, Every: checkEvery}
}

func (m *machine) cloneWithMemory() *machine {
	c := m.w.add(m.disk)
	c.on, c.first = true, m.first
	c.newProcess()
	c.guard.CopyMemoryOf(m.guard)
	return c
}

func (m *machine) crash() {
	m.endJob()
	m.on, m.hasShown, m.guard = false, false, nil
}

func (m *machine) stop() {
	m.endJob()
	if m.guard != nil {
		_ = m.guard.Stop(m.w.Context())
	}
	m.crash()
}

func (m *machine) restore(backup disk) {
	m.crash()
	m.disk = backup.clone()
	m.skipped += history.RestoreSkip
}

func (m *machine) check() { _ = m.guard.Check(m.w.Context()) }

func (m *machine) approve() error { return m.guard.Approve(m.w.Context()) }

func (m *machine) beginRun() { m.w.must(m.recorder.Begin(m.w.Context())) }

func (m *machine) claim() { m.w.must(m.recorder.Claim(m.w.Context(), 0)) }

func (m *machine) history() history.History {
	h, err := m.recorder.Read()
	m.w.must(err)
	return h
}

// begin starts a job, which pauses before each request to the bucket.
func (m *machine) begin(job func(*machine)) {
	if m.guard == nil {
		return
	}
	m.resume, m.cancel = iter.Pull(func(pause func(struct{}) bool) {
		m.pause = pause
		job(m)
	})
}

func (m *machine) busy() bool { return m.resume != nil }

func (m *machine) step() {
	if !m.busy() {
		return
	}
	if _, more := m.resume(); !more {
		m.endJob()
	}
}

func (m *machine) endJob() {
	if m.busy() {
		m.cancel()
	}
	m.resume, m.pause = nil, nil
}

// request sends a request to the bucket.
func (m *machine) request(arrive func()) error {
	if m.pause != nil && !m.pause(struct{}{}) {
		return context.Canceled
	}
	if !m.w.faulty || m.w.chance(88) {
		arrive()
		return nil
	}
	switch m.w.IntN(3) {
	case 0:
		arrive()
	case 1:
		m.w.late = append(m.w.late, arrive)
	}
	return errLost
}

func (m *machine) Marks(context.Context) (names []string, err error) {
	err = m.request(func() { names = slices.Clone(m.w.marks) })
	return names, err
}

func (m *machine) PutMark(ctx context.Context, name string) error {
	if m.w.putError != nil {
		wait.For(ctx, m.w.putDelay)
		return m.w.putError
	}
	log := m.read
	err := m.request(func() {
		m.w.puts++
		m.w.marks = append(m.w.marks, name)
		if len(log) > len(m.marked) {
			m.marked = log
		}
	})
	m.hasShown = m.hasShown || err == nil
	return err
}

func (m *machine) RemoveMark(_ context.Context, name string) error {
	if m.w.removeError != nil {
		return m.w.removeError
	}
	return m.request(func() {
		m.w.marks = slices.DeleteFunc(m.w.marks, func(mark string) bool { return mark == name })
	})
}

func (m *machine) Position() (uint64, []byte) { return m.skipped + uint64(len(m.log)), nil }

func (m *machine) LastID() (uint64, error) { return m.pushes, nil }

func (m *machine) Secrets(prefix string) ([]string, error) {
	m.read = m.log
	names := slices.Sorted(maps.Keys(m.secrets))
	return slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, prefix) }), nil
}

func (m *machine) SecretOrNil(name string) ([]byte, error) { return m.secrets[name], nil }

func (m *machine) PutSecret(_ context.Context, name string, value []byte) error {
	m.appendEntry()
	m.secrets[name] = value
	return nil
}

func (m *machine) DeleteSecret(_ context.Context, name string) error {
	m.appendEntry()
	delete(m.secrets, name)
	return nil
}
