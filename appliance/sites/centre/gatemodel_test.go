package centre_test

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission/admissiontest"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/sites/sitestest"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/rounds"
)

// TestGate mixes pushes with verdicts, blocks, changes of the gate and restarts. After each step, the rollout and its
// site must have the highest admitted version, and the last admitted image of the tag stable.
func TestGate(t *testing.T) {
	suite[step]{target: "rollout-gate-model", draw: drawGateSteps, play: playGateSteps}.run(t, rounds.Of[uint64](12, 100))
}

func drawGateSteps(seed uint64) []step {
	random := rand.New(rand.NewPCG(seed, 0))
	steps := make([]step, stepsPerSeed)
	for n := range steps {
		steps[n] = step{image: random.IntN(len(gatedBuilds)), n: random.IntN(1 << 20)}
	}
	return steps
}

func playGateSteps(t *testing.T, steps []step) (v *verdict) {
	sitestest.Run(t, func(w *sitestest.World) {
		m := &gateModel{
			model: &model{World: w}, fleet: newGatedFleet(w, false), gated: true, pushed: map[int]bool{0: true},
			passed: map[digest.Digest]bool{gatedBuilds[0].Digest: true}, blocked: map[digest.Digest]bool{},
			sent: []int{0}, sends: true,
		}
		for _, s := range steps {
			if m.violation == nil {
				m.apply(s)
				m.compare()
			}
		}
		v = cmp.Or(m.violation, &verdict{trace: m.trace})
	})
	return v
}

// A gateModel knows images by their positions in gatedBuilds.
type gateModel struct {
	*model
	fleet           gatedFleet
	gated           bool
	pushed          map[int]bool
	passed, blocked map[digest.Digest]bool
	stable          int
	sent            []int // as stable, the last one first
	sends           bool  // the rollout has the tag stable
}

func (m *gateModel) apply(s step) {
	b, store := gatedBuilds[s.image], m.Centre.Meta
	action := pick(&s, "push", "push", "push", "pass", "pass", "pass", "fail", "block", "block", "gate", "restart")
	d := pick(&s, b.Platforms()...).Digest
	m.logf("%s %d %.13s", action, s.image, d)
	switch {
	case action == "push":
		m.fleet.release(s.image)
		m.pushed[s.image], m.stable = true, s.image
	case action == "pass" && m.pushed[s.image] && m.gated:
		admissiontest.Judge(m.T, store, ownRepo, d, "")
		m.passed[d] = true
	case action == "fail" && m.pushed[s.image] && m.gated:
		admissiontest.Judge(m.T, store, ownRepo, d, "CVE-1")
	case action == "block" && m.blocked[d]:
		admissiontest.Unblock(m.T, store, d)
		m.blocked[d] = false
	case action == "block":
		admissiontest.Block(m.T, store, d)
		m.blocked[d] = true
	case action == "gate":
		m.switchGate()
	case action == "restart":
		m.Centre.Restart()
	}
}

func (m *gateModel) switchGate() {
	if m.gated = !m.gated; !m.gated {
		admissiontest.Gate(m.T, m.Centre.Meta)
		return
	}
	admissiontest.Gate(m.T, m.Centre.Meta, "team/*")
	for n := range m.pushed {
		for _, platform := range gatedBuilds[n].Platforms() {
			m.passed[platform.Digest] = true
		}
	}
}

func (m *gateModel) admits(n int) bool {
	return m.pushed[n] && !slices.ContainsFunc(gatedBuilds[n].Platforms(), func(p ocitest.Image) bool {
		unpassed := m.gated && !m.passed[p.Digest]
		return unpassed || m.blocked[p.Digest]
	})
}

func (m *gateModel) compare() {
	want := map[meta.Tag]int{}
	for n := range gatedBuilds {
		if m.admits(n) {
			want = map[meta.Tag]int{versionOf(n): n}
		}
	}
	choices := []int{m.stable}
	if m.sends {
		choices = append(choices, m.sent...)
	}
	at := slices.IndexFunc(choices, m.admits)
	if m.sends = at >= 0; m.sends {
		want["stable"] = choices[at]
		m.sent = slices.Insert(m.sent, 0, choices[at])
	}
	got, status := m.fleet.sync(), m.fleet.status()
	highest := slices.Max(slices.Collect(maps.Keys(m.pushed)))
	switch complete := m.admits(m.stable) && m.admits(highest); {
	case !maps.Equal(got, want):
		m.violate("tags: the site has %v, want %v; %s", got, want, status.Problem)
	case complete != (len(status.LeftOut) == 0), complete && status.State != api.StateReady, status.Ready != 1:
		m.violate("status: %+v", status)
	}
}
