package importer_test

import (
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/mirror/cache"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// numbered adds images with the tags 000, 001 and so on. Each has its tag as its blob.
func (w *world) numbered(count int) (images []digest.Digest) {
	for n := range count {
		tag := fmt.Sprintf("%03d", n)
		images = append(images, w.far.image(tag, tag, ""))
	}
	return images
}

func (w *world) importAllTags() api.ImportReport {
	w.t.Helper()
	q := api.ImportRequest{Source: source, Filter: resource.TagFilter{Tags: []string{"*"}}}
	report, err := w.importer.Import(w.t.Context(), q, "ann", nil)
	w.must(err)
	return report
}

// randomTags adds indexes that share platforms, signed images, lost images and second tags. It returns the tags that
// can be imported, and how many requests for manifests that takes.
func (w *world) randomTags(random *rand.Rand) (tags []meta.Tag, gets int) {
	for n := range 24 {
		tag := fmt.Sprintf("%03d", n)
		blob := strconv.Itoa(random.IntN(12))
		switch random.IntN(4) {
		case 0:
			w.far.lose(w.far.image(tag, "lost "+tag, ""))
			gets++
			continue
		case 1:
			w.far.index(tag, w.far.image("", "amd64", ""), w.far.image("", "arm64 "+blob, ""))
		case 2:
			w.far.image(signatureTag(w.far.image(tag, blob, "")), "signature "+blob, "")
		default:
			w.far.image(tag, blob, "")
		}
		tags = append(tags, meta.Tag(tag))
	}
	return tags, gets + len(w.far.manifests)
}

// The model is an import of one tag after the other.
func TestConcurrentImagesKeepTheirOrder(t *testing.T) {
	for seed := range uint64(10) {
		inWorld(t, func(w *world) {
			want, gets := w.randomTags(rand.New(rand.NewPCG(seed, 0)))
			w.far.delay = func(d digest.Digest) time.Duration {
				return time.Duration(crc32.ChecksumIEEE(fmt.Append(nil, seed, d)))
			}
			w.store.delay = w.far.delay
			report := w.importAllTags()
			var reported []meta.Tag
			for _, i := range report.Images {
				reported = append(reported, i.Tag)
			}
			if !slices.Equal(w.store.tagged, want) || !slices.Equal(reported, want) || !slices.IsSorted(report.Lacking) {
				w.t.Errorf("seed %d: set %v, reported %v and %q, want %v", seed, w.store.tagged, reported, report.Lacking, want)
			}
			if !slices.Equal(w.store.stored, want) {
				w.t.Errorf("seed %d: the images arrived as %v, want %v", seed, w.store.stored, want)
			}
			if got := w.far.gets.Load(); got != int64(gets) || report.Bytes != report.TotalBytes {
				w.t.Errorf("seed %d: %d of %d manifests, %d of %d bytes", seed, got, gets, report.Bytes, report.TotalBytes)
			}
		})
	}
}

func TestLargeLayersOverlapOnlyWithoutLimitsAndDeltas(t *testing.T) {
	want := map[cache.Order]time.Duration{cache.Unordered: 1, cache.AfterRepository: 5, cache.AfterAll: 5}
	for order, rounds := range want {
		inWorld(t, func(w *world) {
			w.numbered(5)
			w.store.order = order
			w.store.takes.Store(int64(time.Minute))
			began := time.Now()
			if w.importAllTags(); time.Since(began) != rounds*time.Minute {
				w.t.Errorf("five downloads took %v, want %d rounds", time.Since(began), rounds)
			}
		})
	}
}

func TestASlowMirrorDelaysNoOther(t *testing.T) {
	inWorld(t, func(w *world) {
		w.far.image("model", "m", "")
		w.far.image("v1", "a", "")
		w.store.delay = func(d digest.Digest) time.Duration {
			return map[digest.Digest]time.Duration{digest.FromString("m"): 14 * time.Hour}[d]
		}
		mixed := hourly("model")
		mixed.Mirror[0].Repository = "lab/weights"
		mixed.Mirror = append(mixed.Mirror, hourly("v").Mirror...)
		w.node.objects.Store(&objects.Effective{Upstreams: objects.Upstreams{}.With("a", hourly("model")).With("up", mixed)})
		w.pass(look)
		w.far.image("v2", "b", "")
		w.pass(time.Hour + look)
		w.wantTags("v1", "v2")
	})
}

func TestRequestsForUnchangedTags(t *testing.T) {
	inWorld(t, func(w *world) {
		const tags = 100
		w.numbered(tags)
		twiceADay := hourly("")
		twiceADay.Mirror[0].Every = 12 * time.Hour
		w.node.set(twiceADay)
		w.pass(look)
		for run, most := range []float64{2.1, 3.1, 1.1} { // the second is the thorough run
			w.far.lookups.Store(0)
			w.pass(12*time.Hour + look)
			if each := float64(w.far.lookups.Load()) / tags; each > most || each < most-0.1 {
				w.t.Errorf("run %d: %.2f requests for a tag, want almost %.1f", run, each, most)
			}
		}
	})
}

func TestASampleFindsAProxyThatHidesSignatures(t *testing.T) {
	inWorld(t, func(w *world) {
		w.far.unlisted = true
		images := w.numbered(40)
		w.node.set(hourly(""))
		w.pass(look)
		newest := w.far.image("new", "n", "")
		w.pass(time.Hour + look)
		w.far.image(signatureTag(newest), "s", "")
		w.far.image(signatureTag(images[5]), "t", "")
		w.pass(time.Hour + 3*look)
		w.wantStored("nst")
		w.far.image(signatureTag(images[6]), "u", "")
		w.pass(time.Hour + look)
		w.wantStored("nstu")
	})
}

func TestAMirrorRecordsAllImagesOnTheirWay(t *testing.T) {
	inWorld(t, func(w *world) {
		images := w.numbered(3)
		w.store.takes.Store(int64(time.Minute))
		w.node.set(hourly(""))
		w.pass(2 * look)
		all, err := w.meta.Resources("MirrorDownload")
		w.must(err)
		for _, d := range images {
			if len(all) != 1 || !strings.Contains(string(all[0].Doc), d.String()) {
				w.t.Errorf("the records %v lack %s", all, d)
			}
		}
	})
}
