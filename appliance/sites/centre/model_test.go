package centre_test

import (
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"skerry.dev/skerry/appliance/sites/sitestest"
	"skerry.dev/skerry/test/rounds"
)

// The model test makes random changes and faults at a centre and three sites, and then ends all faults.
//
//	modelsteps_test.go     the changes and the faults
//	modelcontact_test.go   the links and the disks
//	modelready_test.go     a site that is Ready can serve its images, and each site gets Ready in the end
//	modelremoval_test.go   each removal at a site has a rule (I11)
var (
	firstSeed = flag.Uint64("seed", 1, "the first seed of a model")
	seeds     = flag.Uint64("seeds", 0, "the number of seeds of a model; 0 means its default")
)

const (
	stepsPerSeed = 16
	// failuresMax is after how many failed seeds the test ends.
	failuresMax = 5
	// shards is the number of subtests that share the seeds.
	shards = 4
)

// A suite is a model whose steps have the type S.
type suite[S any] struct {
	target string // of make
	draw   func(seed uint64) []S
	play   func(*testing.T, []S) *verdict
}

var sitesModel = suite[step]{target: "sites-model", draw: draw, play: play}

func TestModel(t *testing.T) { sitesModel.run(t, rounds.Of[uint64](32, 200)) }

func (s suite[S]) run(t *testing.T, defaultSeeds uint64) {
	info, ok := debug.ReadBuildInfo()
	if ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		defaultSeeds = shards
	}
	end := *firstSeed + cmp.Or(*seeds, defaultSeeds)
	var failures atomic.Int64
	for shard := range uint64(shards) {
		t.Run(fmt.Sprint(shard), func(t *testing.T) {
			t.Parallel()
			var reports []string // are kept back, because a bubble does not return in a test that has failed
			for seed := *firstSeed + shard; seed < end && failures.Load() < failuresMax; seed += shards {
				if report := s.trySeed(t, seed); report != "" {
					failures.Add(1)
					reports = append(reports, report)
				}
			}
			for _, report := range reports {
				t.Error(report)
			}
		})
	}
}

// With this seed, the centre reads a report from before a restart of the site, with the counter of the last one.
func TestAnOldDiskIsNoSecondRegistry(t *testing.T) {
	if report := sitesModel.trySeed(t, 11185); report != "" {
		t.Error(report)
	}
}

// trySeed describes the violation that a seed leads to, or returns "".
func (s suite[S]) trySeed(t *testing.T, seed uint64) string {
	repeat := fmt.Sprintf("make %s SEED=%d SEEDS=1", s.target, seed)
	defer func() {
		if t.Failed() {
			t.Log(repeat)
		}
	}()
	steps := s.draw(seed)
	v := s.play(t, steps)
	if *seeds == 1 {
		t.Log(strings.Join(v.trace, "\n"))
	}
	if v.kind == "" {
		return ""
	}
	v = s.shrink(t, steps, v)
	return fmt.Sprintf("seed %d: %s\n\t%s\n%s", seed, v.text, strings.Join(v.trace, "\n\t"), repeat)
}

// A step is an operation with its arguments. It is valid in any state, so any part of a list of steps can be played.
type step struct {
	do            func(*model, step)
	site, rollout string
	image         int // in releases
	n             int // chooses among the variants of the operation
}

// draw returns the steps of a seed. Each seed has only some of the operations and prefers one site, because a fault
// usually needs several steps that concern the same things.
func draw(seed uint64) []step {
	random := rand.New(rand.NewPCG(seed, 0))
	var urn []func(*model, step)
	for _, o := range operations {
		if o.always || random.IntN(3) == 0 {
			urn = append(urn, slices.Repeat([]func(*model, step){o.do}, o.weight)...)
		}
	}
	mostly := func(usual string, all []string) func() string {
		strays := random.IntN(3) // of five
		return func() string {
			if random.IntN(5) < strays {
				return all[random.IntN(len(all))]
			}
			return usual
		}
	}
	site := mostly(siteNames[random.IntN(len(siteNames))], siteNames)
	rollout := mostly(rolloutNames[0], rolloutNames)
	images := min(2+random.IntN(3)*(1+random.IntN(2)), len(releases))
	steps := make([]step, stepsPerSeed)
	for n := range steps {
		steps[n] = step{urn[random.IntN(len(urn))], site(), rollout(), random.IntN(images), random.IntN(1 << 20)}
	}
	steps[0].do = (*model).push
	steps[0].image = 0
	steps[0].n = 0 // with both tags
	steps[1].do = (*model).applyRollout
	steps[2+random.IntN(2)].do = (*model).contact
	return steps
}

// A verdict has what was done, up to the first violation of an invariant.
type verdict struct {
	kind, text string // of the violation; empty if there is none
	trace      []string
}

// play runs steps in a new world.
func play(t *testing.T, steps []step) (v *verdict) {
	sitestest.Run(t, func(w *sitestest.World) {
		m := &model{World: w}
		for _, s := range steps {
			if m.violation == nil {
				m.take(s)
			}
		}
		if m.violation == nil {
			m.converge()
		}
		v = cmp.Or(m.violation, &verdict{trace: m.trace})
	})
	return v
}

// shrink leaves out steps as long as the same kind of violation remains.
func (s suite[S]) shrink(t *testing.T, steps []S, v *verdict) *verdict {
	for _, size := range []int{8, 4, 2, 1, 1} {
		for at := len(steps) - size; at >= 0; at -= size {
			fewer := slices.Concat(steps[:at], steps[at+size:])
			if again := s.play(t, fewer); again.kind == v.kind {
				steps, v = fewer, again
			}
		}
	}
	return v
}
