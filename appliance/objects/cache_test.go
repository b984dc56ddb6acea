package objects_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// specs has a spec with one number in it for each kind that is kept in memory.
var specs = map[string]string{
	resource.UpstreamKind:     `{"registry": "r%d.example"}`,
	resource.ZoneKind:         `{"link": {"bytesPerSecond": "%dMi"}}`,
	resource.WebhookKind:      `{"url": "https://ci.example/%d"}`,
	resource.DigestMirrorKind: `{"imageDigestMirrors": [{"source": "r.example", "mirrors": ["d%d.example"]}]}`,
	resource.TagMirrorKind:    `{"imageTagMirrors": [{"source": "r.example", "mirrors": ["t%d.example"]}]}`,
	resource.QuotaKind:        `{"namespace": "team", "hard": {"storage": "%dMi"}}`,
}

// tick lets Run check for changes once.
func tick() {
	<-time.After(5 * time.Second)
	synctest.Wait()
}

func (n *node) wantUpstreams(want ...string) {
	n.t.Helper()
	if got := slices.Sorted(maps.Keys(maps.Collect(n.Effective().Upstreams.All()))); !slices.Equal(got, want) {
		n.t.Errorf("upstreams %v, want %v", got, want)
	}
}

func (n *node) quotas() []meta.Quota {
	n.t.Helper()
	all, err := n.Meta.Quotas()
	n.must(err)
	return all
}

// Reading an object takes several allocations, so their number shows whether the other objects are read.
func TestTheWorkOfAnApplyDoesNotGrowWithTheObjects(t *testing.T) {
	const others = 300
	n, number := newNode(t), 0
	work := func(kind string) float64 {
		return testing.AllocsPerRun(3, func() {
			number++
			n.apply(kind, "changed", fmt.Sprintf(specs[kind], number))
		})
	}
	few := map[string]float64{}
	for kind := range specs {
		few[kind] = work(kind)
	}
	delete(few, resource.QuotaKind) // the log has one command for all quotas
	for kind, spec := range specs {
		for i := range others {
			n.store(kind, fmt.Sprint("other", i), fmt.Sprintf(spec, i+1))
		}
	}
	for kind, before := range few {
		if after := work(kind); after > before+2*others {
			t.Errorf("%s: %.0f allocations with %d other objects of each kind, %.0f without", kind, after, others, before)
		}
	}
}

func contents(e *objects.Effective) string {
	return fmt.Sprint(maps.Collect(e.Upstreams.All()), maps.Collect(e.Zones.All()), maps.Collect(e.Webhooks.All()),
		e.Mirrors())
}

func TestAfterAnyChangesTheSameIsInForceAsAfterARestart(t *testing.T) {
	n, random := newNode(t), rand.New(rand.NewPCG(1, 2))
	kinds, exists := slices.Sorted(maps.Keys(specs)), map[string]bool{}
	for round := 1; round <= 100; round++ {
		kind, name := kinds[random.IntN(len(kinds))], fmt.Sprint("o", random.IntN(4))
		before := n.Effective()
		shown := contents(before)
		remove := exists[kind+name] && random.IntN(2) == 0
		if exists[kind+name] = !remove; remove {
			n.delete(kind, name)
		} else {
			n.apply(kind, name, fmt.Sprintf(specs[kind], round))
		}
		if contents(before) != shown {
			t.Fatalf("round %d: the configuration that requests still use was changed", round)
		}
		fresh := objects.New(n.Config)
		n.must(fresh.Init(t.Context(), nil))
		if got, want := n.Effective(), fresh.Effective(); !reflect.DeepEqual(got, want) {
			t.Fatalf("round %d, %s %s:\n%+v\nwant\n%+v", round, kind, name, got, want)
		}
	}
}

func TestADeletionTakesEffectBeforeItIsAnswered(t *testing.T) {
	n := newNode(t)
	inForce := func() []int {
		e := n.Effective()
		return []int{e.Upstreams.Len(), e.Zones.Len(), e.Webhooks.Len(), len(e.Mirrors()), len(n.quotas())}
	}
	for kind, spec := range specs {
		n.apply(kind, "a", fmt.Sprintf(spec, 1))
	}
	if got, want := inForce(), []int{1, 1, 1, 2, 1}; !slices.Equal(got, want) {
		t.Fatalf("in force: %v, want %v", got, want)
	}
	for kind := range specs {
		n.delete(kind, "a")
	}
	if got := inForce(); slices.Max(got) > 0 {
		t.Errorf("in force: %v, want nothing", got)
	}
}

func TestANodeThatCatchesUpMissesNoChange(t *testing.T) {
	replace := func(n *node) {
		n.must(n.Meta.DeleteResource(n.t.Context(), resource.UpstreamKind, "", "old.example"))
		n.store(resource.UpstreamKind, "new.example", "{}")
	}
	for name, catchUp := range map[string]func(n *node){
		"few changes": replace,
		"more changes than are remembered": func(n *node) {
			replace(n)
			for range 1100 {
				n.store(resource.ZoneKind, "east", "{}")
			}
		},
		"snapshot": func(n *node) {
			leader := newNode(n.t)
			leader.apply(resource.UpstreamKind, "old.example", "{}")
			replace(leader)
			s, err := leader.Meta.Snapshot()
			n.must(err)
			f, err := os.Create(filepath.Join(n.t.TempDir(), "received.tmp"))
			n.must(err)
			_, err = s.WriteTo(f)
			n.must(errors.Join(err, f.Close(), s.Close()))
			n.must(n.Meta.Install(f.Name()))
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newNode(t)
				n.follower.Store(true)
				n.run()
				n.apply(resource.UpstreamKind, "old.example", "{}")
				tick()
				catchUp(n)
				tick()
				n.wantUpstreams("new.example")
			})
		})
	}
}

func TestAChangeOfAnotherNodeIsInForceAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.run()
		loadsOf := func(change func()) int64 {
			before := n.loads.Load()
			change()
			<-time.After(time.Second / 4)
			synctest.Wait()
			return n.loads.Load() - before
		}
		tick()
		loadsOf(func() {
			n.store(resource.UpstreamKind, "a.example", "{}")
			n.store(resource.QuotaKind, "a", fmt.Sprintf(specs[resource.QuotaKind], 1))
		})
		if n.wantUpstreams("a.example"); len(n.quotas()) != 1 {
			t.Error("the quota is not in force")
		}
		own := loadsOf(func() { n.apply(resource.UpstreamKind, "b.example", "{}") })
		other := loadsOf(func() {
			_, err := n.Meta.PutResource(t.Context(), meta.Resource{Kind: "Record", Name: "a", Doc: []byte("{}")})
			n.must(err)
		})
		if own != 1 || other != 0 {
			t.Errorf("%d readings for an apply, and %d for another record; want 1 and 0", own, other)
		}
	})
}

func TestAnUnreadableObjectDoesNotHideTheOthers(t *testing.T) {
	n := newNode(t)
	n.apply(resource.UpstreamKind, "a.example", "{}")
	n.store(resource.UpstreamKind, "a.example", `{"offline": 7}`)
	n.store(resource.DigestMirrorKind, "a", `{"imageDigestMirrors": 7}`)
	n.apply(resource.UpstreamKind, "b.example", "{}")
	n.apply(resource.DigestMirrorKind, "b", fmt.Sprintf(specs[resource.DigestMirrorKind], 1))
	n.wantUpstreams("b.example")
	if got := n.Effective().Mirrors().Of("r.example/app", false); !slices.Contains(got, "d1.example/app") {
		t.Errorf("places %v, want the valid mirror", got)
	}
	if log := n.messages.String(); !strings.Contains(log, "cannot read all upstreams") {
		t.Errorf("log: %s", log)
	}
}

func TestAnIdleNodeReadsObjectsOnceAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.run()
		tick()
		before := n.loads.Load()
		for range 100 {
			tick()
		}
		if loads := n.loads.Load() - before; loads != 8 {
			t.Errorf("the objects were read %d times in eight minutes", loads)
		}
	})
}

func TestOfTooManyQuotasTheFirstByNameAreInForce(t *testing.T) {
	const limit = `{"limits": [{"type": "openshift.io/Image", "max": {"storage": "1Gi"}}]}`
	n, spec := newNode(t), fmt.Sprintf(specs[resource.QuotaKind], 1)
	for i := range 1001 {
		n.store(resource.QuotaKind, fmt.Sprintf("q%04d", i), spec)
	}
	want := func(applied api.Applied, inForce bool) {
		t.Helper()
		if strings.Contains(string(applied.Document), "there are more than 1000 quotas") == inForce {
			t.Errorf("in force: want %t, got %s", inForce, applied.Document)
		}
	}
	want(n.apply(resource.LimitRangeKind, "a/z", limit), false)
	want(n.apply(resource.QuotaKind, "q0999", spec), true)
	want(n.apply(resource.LimitRangeKind, "z/a", limit), true)
	want(n.apply(resource.QuotaKind, "q0999", spec), false)
	n.delete(resource.QuotaKind, "q0000")
	want(n.apply(resource.QuotaKind, "q0999", spec), true)
}

func TestTheLeaderPutsQuotasIntoForce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		want := func(when string, count int) {
			t.Helper()
			if got := n.quotas(); len(got) != count {
				t.Errorf("%s: quotas %+v, want %d", when, got, count)
			}
		}
		n.follower.Store(true)
		n.run()
		n.apply(resource.LimitRangeKind, "team/a", `{"limits": [{"type": "openshift.io/Image", "max": {"storage": "1Gi"}}]}`)
		applied := n.apply(resource.QuotaKind, "a", fmt.Sprintf(specs[resource.QuotaKind], 1))
		if !strings.Contains(string(applied.Document), "not in force yet") {
			t.Errorf("status: %s", applied.Document)
		}
		tick()
		want("on a follower", 0)

		n.follower.Store(false)
		n.full.Store(true)
		tick()
		want("while the log refuses commands", 0)
		n.full.Store(false)
		tick()
		want("on the new leader", 2)

		n.must(n.Meta.SetQuotas(t.Context(), nil, ""))
		tick()
		want("after another leader has set old quotas", 2)

		n.store(resource.QuotaKind, "a", `{"hard": 7}`)
		tick()
		want("while an object is unreadable", 2)
	})
}
