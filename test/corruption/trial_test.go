//go:build crash

package corruption

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/test/skerry"
)

// An outcome is a column of the result.
type outcome int

const (
	harmless    outcome = iota // all responses were right, and the node reported nothing
	repaired                   // all responses were right after a repair
	refused                    // the node exited with a reason, or responded with 5xx or a warning
	withinLimit                // a response was wrong, as test/INVARIANTS.md allows
	wrong                      // the trial has failed
	outcomes
)

// A moment is the state of the node when it gets the fault.
type moment string

const (
	whileStopped moment = "stopped"
	afterKill    moment = "killed"
	whileRunning moment = "running"
)

// A plan describes a trial.
type plan struct {
	number int
	nodes  int
	file   fileKind
	fault  faultKind
	moment moment
}

func (p plan) String() string {
	return fmt.Sprintf("%s,%s,%s,nodes=%d,%d", p.file, p.fault, p.moment, p.nodes, p.number)
}

// A trial is one fault in one registry.
type trial struct {
	plan

	t       *testing.T
	model   model
	all     []*node
	victim  *node
	damage  fault
	outcome outcome // the worst so far
}

// run runs a trial, and returns its outcome unless it fails.
func (r *registry) run(t *testing.T, p plan, random *rand.Rand) outcome {
	states := r.stopped
	if p.moment == afterKill {
		states = r.killed
	}
	x := &trial{plan: p, t: t, model: r.model}
	victim := random.IntN(len(r.nodes))
	for i, n := range r.nodes {
		states[i].restore(t, n.Options.Data)
		options := n.Options
		options.Corrupted = i == victim // a report of another node means that the corruption has spread
		x.all = append(x.all, &node{skerry.New(t, options), n.client, n.token})
	}
	defer x.kill() // before the unmount
	x.victim = x.all[victim]
	dir := x.victim.Options.Data
	state := states[victim]
	if p.moment == whileRunning {
		x.start(x.all...)
		state = readDir(t, dir)
	}
	x.damage = chooseFault(t, random, state, r.earlier[victim], p.file, p.fault)
	t.Logf("node %d: %s", victim+1, x.damage)
	if p.fault == unreadableBlock {
		mountUnreadable(t, dir, filepath.Join(dir, x.damage.file), x.damage.offset)
	} else {
		x.damage.write(t, dir)
	}
	if p.moment == whileRunning {
		x.judgeRunning()
		x.start(x.victim)
	} else {
		x.start(x.all...)
	}
	x.judge()
	return x.outcome
}

func (x *trial) note(o outcome) { x.outcome = max(x.outcome, o) }

func (x *trial) kill() {
	for _, n := range x.all {
		n.Kill()
		n.client.CloseIdleConnections()
	}
}

// start starts nodes, and waits until each one is ready or has logged why it is not.
func (x *trial) start(nodes ...*node) {
	for _, n := range nodes {
		must(x.t, n.Launch())
		n.client.CloseIdleConnections()
	}
	for _, n := range nodes {
		eventually(x.t, "the start", func() error {
			if n == x.victim && (n.exited() || strings.Contains(n.Log(), "cannot repair metadata yet")) {
				return nil
			}
			err := n.probe("/readyz")
			if n == x.victim && strings.Contains(n.Log(), "msg=serving") && complaint.MatchString(n.Log()) {
				return nil
			}
			return err
		})
	}
}

var (
	// complaint matches a log line that can explain a refusal.
	complaint = regexp.MustCompile(`(?m)level=ERROR|level=WARN.*(input/output error|blob)|^skerry: `)
	// crash matches the output of a panic.
	crash = regexp.MustCompile(`(?m)^(panic|fatal error): `)
)

// judgeRunning uses a node that has not started since the fault. Until its next scan, its database can give wrong
// responses, but no corrupt manifest.
func (x *trial) judgeRunning() {
	for path, got := range x.model.compare(x.victim).wrong {
		if x.model.isCorruptManifest(path, got) || x.file != database && !x.isDamagedBlob(path) {
			x.t.Errorf("%s: %d %.100q", path, got.status, got.body)
		}
		x.note(withinLimit)
	}
	_ = x.victim.collect() // it may refuse; judge looks for the blobs
	x.noteLog()
}

// judge uses a node that has started with the fault.
func (x *trial) judge() {
	x.read(x.victim)
	if x.mustRepair() {
		eventually(x.t, "the repair", func() error { return x.read(x.victim).err() })
		eventually(x.t, "a garbage collection", x.victim.collect)
	} else if x.victim.collect() != nil && x.nodes == 1 {
		x.note(refused)
	}
	if len(x.read(x.victim).refused) > 0 {
		x.note(refused)
	}
	for _, n := range x.all {
		if n != x.victim && x.file != blobFile {
			eventually(x.t, "an intact node", func() error { return x.read(n).err() })
		}
	}
	x.findBlobs()
	x.noteLog()
	if x.outcome == refused && x.nodes == 1 {
		eventually(x.t, "the reason for the refusal", func() error {
			if !complaint.MatchString(x.victim.Log()) {
				return os.ErrNotExist
			}
			return nil
		})
	}
}

// mustRepair reports whether the node must work again without an operator. Read errors are repaired only after ten
// minutes, for which no trial waits.
func (x *trial) mustRepair() bool {
	if x.fault == unreadableBlock {
		return false
	}
	return x.file == database || x.file == checkpoint || x.file == spareCopy || x.file == logSegment && x.nodes > 1
}

// read compares a node with the model. Only the damaged blob may be wrong (I6).
func (x *trial) read(n *node) comparison {
	c := x.model.compare(n)
	for path, got := range c.wrong {
		if !x.isDamagedBlob(path) {
			x.t.Fatalf("%s: %d %.100q", path, got.status, got.body)
		}
		x.note(withinLimit)
	}
	return c
}

func (x *trial) isDamagedBlob(path string) bool {
	return x.file == blobFile && strings.HasSuffix(path, filepath.Base(x.damage.file))
}

// findBlobs checks that no blob of an image was deleted, even if the node refuses to serve it.
func (x *trial) findBlobs() {
	for path := range x.model {
		_, hex, isBlob := strings.Cut(path, "/blobs/sha256:")
		if !isBlob || x.isDamagedBlob(path) && x.fault != unreadableBlock {
			continue
		}
		holds := func(n *node) bool {
			_, err := os.Stat(filepath.Join(n.Options.Data, "storage/blobs/sha256", hex[:2], hex))
			return err == nil
		}
		if !slices.ContainsFunc(x.all, holds) {
			x.t.Errorf("%s was deleted", path)
		}
	}
}

// noteLog looks for a crash and for a repair in the log of the victim.
func (x *trial) noteLog() {
	log := x.victim.Log()
	if at := crash.FindStringIndex(log); at != nil {
		x.t.Errorf("the node has crashed: %.3000s", log[at[0]:])
	}
	if x.victim.Alarmed() {
		x.note(repaired)
	}
}
