package exchange_test

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/mirror/delta/exchange"
	"skerry.dev/skerry/meta"
)

// others adds n images with one layer each, whose names are a number and the suffix.
func (r *repository) others(n int, arch, suffix string) {
	for i := range n {
		r.image(arch, fmt.Sprint("a=", i, suffix))
	}
}

// tried returns the old layers that a sender tries for a request, in their order.
func (r *repository) tried(t *testing.T, named []digest.Digest) (tried []digest.Digest) {
	t.Helper()
	cfg := r.config(nil, 0)
	cfg.Open = func(_ context.Context, d digest.Digest) (io.ReadSeekCloser, error) {
		tried = append(tried, d)
		return nil, os.ErrNotExist
	}
	s := exchange.NewSender(cfg)
	go func() { _ = s.Run(t.Context()) }()

	names := make([]string, len(named))
	for i, d := range named {
		names[i] = d.String()
	}
	get(s, meta.Blob{Digest: digest.Digest(strings.Join(names, ","))}, r.named("new"))
	return tried
}

func TestThePredecessorIsFoundAmongOtherComponents(t *testing.T) {
	for name, c := range map[string]struct {
		old, other, next string // the arguments of image
		layer, suffix    string
		others, place    int
	}{
		"a label among few":   {"x etcd", "x dns", "x etcd", "old+", "", 10, 0},
		"a label among many":  {"x etcd", "x dns", "x etcd", "old+++", "", 400, 0},
		"a tag":               {"x:1.1-etcd", "x:1.2-dns", "x:1.2-etcd", "old+", "", 50, 0},
		"only the size":       {"x", "x", "x", "old", "+", 1200, 0},
		"only the exact size": {"x", "x", "x", "old~", "~~", 50, 4},
		"an inherited label":  {"x ubi", "x ubi", "x ubi", "old", "+", 50, 0},
		"a misleading label":  {"x ubi8", "x ubi9", "x ubi9", "old", "+", 50, 4},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRepository()
				r.image(c.old, "a="+c.layer)
				r.others(c.others, c.other, c.suffix)
				r.image(c.next, "a=claimed")

				named := r.ask(t, 0)[0].Old
				tried := r.tried(t, named)
				if got := slices.Index(tried, digest.FromString(c.layer)); got != c.place {
					t.Errorf("the predecessor has place %d, want %d", got, c.place)
				}
				for i := range 4 {
					if !slices.Contains(tried, digest.FromString(fmt.Sprint(c.others-1-i, c.suffix))) {
						t.Errorf("recent layer %d is not tried", i)
					}
				}
			})
		})
	}
}

func TestManifestsMayArriveLongBeforeTheirLayers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRepository()
		r.image("x", "a=old+")
		for i := range 1200 {
			if i == 600 {
				r.image("x", "a=claimed")
			}
			r.image("x", fmt.Sprint("a=claimed", i))
		}

		asked := r.ask(t, 0)
		if len(asked) == 0 || !slices.Equal(asked[0].Old, []digest.Digest{digest.FromString("old+")}) {
			t.Errorf("got %v", asked)
		}
	})
}

func TestASenderTriesAtMostSevenLayers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRepository()
		named := make([]digest.Digest, 30)
		for i := range named {
			named[i] = r.named(fmt.Sprint("old", i)).Digest
		}
		if tried := r.tried(t, named); len(tried) != 7 {
			t.Errorf("tried %d layers", len(tried))
		}
	})
}

// crowded returns a repository with n earlier components, and the layer that it wants.
func crowded(n int) (*repository, exchange.LayerRequest) {
	r := newRepository()
	for i := range n {
		r.image(fmt.Sprint("x part", i), "base=base+++", fmt.Sprint("a=", i))
	}
	r.image("x", "base=base+++", "a=claimed")
	slices.Reverse(r.manifests)
	near := func(context.Context, digest.Digest) bool { return true }
	return r, exchange.LayerRequest{Layer: r.named("claimed"), Near: near}
}

func TestAPlanReadsALimitedPartOfTheRepository(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, wanted := crowded(10_100)
		exchange.NewReceiver(r.config(nil, 0)).Plan(t.Context(), wanted)
		if r.parsed.Load() != 10_000 || r.described.Load() != 1000 {
			t.Errorf("read %d manifests and %d configurations", r.parsed.Load(), r.described.Load())
		}
	})
}

func BenchmarkPlan(b *testing.B) {
	for _, n := range []int{400, 100_000} {
		b.Run(fmt.Sprint(n, " images"), func(b *testing.B) {
			r, wanted := crowded(n)
			receiver := exchange.NewReceiver(r.config(nil, 0))
			b.ReportAllocs()
			for b.Loop() {
				receiver.Plan(b.Context(), wanted)
			}
		})
	}
}
