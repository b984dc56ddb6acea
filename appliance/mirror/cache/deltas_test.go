package cache_test

import (
	"bytes"
	"io"
	"testing"
	"time"

	"skerry.dev/skerry/kube/resource"
)

func TestOnlyThinLinksAreWorthDeltas(t *testing.T) {
	for name, c := range map[string]struct {
		host  string
		link  *resource.Link
		speed int // 0 if nothing has come yet
		want  bool
	}{
		"unknown":                 {"up.test", nil, 0, true},
		"slow":                    {"up.test", nil, 1_000_000, true},
		"fast":                    {"up.test", nil, 3_000_000, false},
		"fast, without an object": {"other.test", nil, 3_000_000, false},
		"fast, with a budget":     {"up.test", &resource.Link{Monthly: 1 << 40}, 3_000_000, true},
		"fast, but limited now":   {"up.test", &resource.Link{Rate: 64 << 10}, 3_000_000, true},
	} {
		inWorld(t, resource.Upstream{Name: "up", Registry: "up.test", Link: c.link}, func(w *world) {
			w.receiveInASecond(c.host, c.speed)
			if got := w.cache.Links.Thin(c.host); got != c.want {
				w.t.Errorf("%s: thin is %t", name, got)
			}
		})
	}
}

func TestADeltaMayTakeAsLongAsItsLayer(t *testing.T) {
	for name, c := range map[string]struct {
		link  *resource.Link
		speed int
		want  time.Duration
	}{
		"unknown":               {nil, 0, 30 * time.Second},
		"measured":              {nil, 2_000_000, 15 * time.Second},
		"limited":               {&resource.Link{Rate: 1_500_000}, 0, 20 * time.Second},
		"faster than its limit": {&resource.Link{Rate: 500_000}, 1_000_000, time.Minute},
		"slower than its limit": {&resource.Link{Rate: 500_000}, 100_000, 5 * time.Minute},
		"very slow":             {&resource.Link{Rate: 1}, 0, 10 * time.Minute},
		"metered":               {&resource.Link{Monthly: 1 << 30}, 2_000_000, 10 * time.Minute},
	} {
		inWorld(t, resource.Upstream{Name: "up", Registry: "up.test", Link: c.link}, func(w *world) {
			w.receiveInASecond("up.test", c.speed)
			if got := w.cache.Links.Patience("up.test", 30_000_000); got != c.want {
				w.t.Errorf("%s: waits %v, want %v", name, got, c.want)
			}
		})
	}
}

func (w *world) receiveInASecond(host string, size int) {
	body := w.cache.Links.Measure(host).Count(io.NopCloser(bytes.NewReader(make([]byte, size))))
	_, err := io.Copy(io.Discard, body)
	w.must(err)
	w.pass(time.Second)
	w.must(body.Close())
}
