package cache_test

import (
	"encoding/json"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/mirror/cache"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

const budget = 1000

var metered = resource.Upstream{Link: &resource.Link{Monthly: budget, Strict: true}}

// setMonth moves the time of the registry to n months after the machine's clock, which is in January 2000.
func (w *world) setMonth(n int) { w.ahead.Store(int64(time.Until(time.Now().AddDate(0, n, 0)))) }

// links returns the links of an upstream, a zone and a site.
func (w *world) links() []*remote.Link {
	return []*remote.Link{w.cache.Links.To("up.test"), w.cache.Inbound, w.cache.Follow(cache.Centre{}, nil)}
}

func (w *world) wantUsed(when string, want int64) {
	w.t.Helper()
	link := w.cache.Links.To("up.test")
	if used := link.State().Used; used != want || errors.Is(link.Refuses(), remote.ErrSpent) != (want >= budget) {
		w.t.Fatalf("%s: %d bytes used, want %d; the link returns %v", when, used, want, link.Refuses())
	}
}

// The machine's clock is years behind all the time. The model knows only the true month, and the bytes that came in it.
func TestAWrongClockLeavesNoTraceInBudgets(t *testing.T) {
	for seed := range uint64(5) {
		inWorld(t, metered, func(w *world) {
			zoned := *w.objects.Effective()
			zoned.Zones = zoned.Zones.With("", metered.Link)
			w.objects.now.Store(&zoned)
			random := mathrand.New(mathrand.NewPCG(seed, 0))
			month, ahead := 300, 0
			var model int64
			w.setMonth(month)
			for step := range 80 {
				restart := random.IntN(4) == 0
				if restart {
					w.stop()
				}
				switch event := random.IntN(8); {
				case event == 0 && ahead == 0:
					month, model = month+1, 0
				case event == 1:
					ahead = []int{2, 3, 120}[random.IntN(3)]
				case event < 5:
					ahead = 0
				}
				w.setMonth(month + ahead)
				if restart {
					w.start()
				}
				n := random.Int64N(3) * budget / 4
				model += n
				for i, link := range w.links() {
					link.Add(n)
					if used := link.State().Used; used > model || ahead == 0 && used != model {
						w.t.Fatalf("seed %d, step %d, link %d: %d bytes used, want %d", seed, step, i, used, model)
					}
				}
				w.pass(time.Duration(random.IntN(40)) * time.Second)
			}
		})
	}
}

func TestTheMachinesMonthCountsWhileTheRegistryIsAhead(t *testing.T) {
	inWorld(t, metered, func(w *world) {
		w.cache.Links.To("up.test").Add(budget)
		w.stop()
		w.setMonth(1)
		w.start()
		w.wantUsed("after the start", budget)
	})
}

func TestBudgetsApplyWithoutAQuorum(t *testing.T) {
	inWorld(t, metered, func(w *world) {
		w.cache.Links.To("up.test").Add(budget)
		w.stop()
		w.noQuorum.Store(true)
		w.start()
		w.wantUsed("without a quorum", budget)
		w.noQuorum.Store(false)
		w.pass(2 * time.Minute)
		w.wantUsed("with a quorum", budget)
	})
}

func TestUsageIsReadFromOldRecords(t *testing.T) {
	inWorld(t, metered, func(w *world) {
		w.stop()
		for i, month := range []string{"2000-01", "2000-01", "1999-12", "2036-01"} {
			_, err := w.meta.PutResource(w.t.Context(), meta.Resource{
				Kind: "LineUse", Name: fmt.Sprintf("node-%d", int(meta.FirstNode)+i),
				Doc: fmt.Appendf(nil, `{"month":%q,"bytes":{"up":100}}`, month),
			})
			w.must(err)
		}
		w.start()
		w.cache.Links.To("up.test").Add(1)
		w.pass(time.Minute)
		w.wantUsed("on two nodes", 201)
		saved, err := w.meta.Resources("LineUse")
		w.must(err)
		var old struct {
			Month string
			Bytes map[string]int64
		}
		w.must(json.Unmarshal(saved[0].Doc, &old))
		if old.Month != "2000-01" || old.Bytes["up"] != 101 {
			w.t.Errorf("saved %s", saved[0].Doc)
		}
	})
}
