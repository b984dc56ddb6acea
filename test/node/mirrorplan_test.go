package node_test

import (
	"net/http"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/test/faketime"
)

// plan tells what would come. Nothing may have changed by that.
func (n *node) plan(q api.MirrorPlanRequest) api.MirrorPlan {
	n.t.Helper()
	p, err := n.client().PlanMirror(n.t.Context(), q, func(api.MirrorPlan) {})
	if err != nil {
		n.t.Fatal(err)
	}
	return p
}

func TestAPlanTellsWhatAMirrorWouldBring(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startCache(t, "link: {bytesPerSecond: 100k, monthlyBytes: 10M}")
	shared := layer(1, 300_000)
	far.putImage("org/app", "1", []byte("{}"), shared)
	far.putImage("org/app", "2", []byte(`{"2":2}`), shared)
	far.putImage("org/app", "3", []byte("{}"), layer(2, 600_000))
	far.putImage("org/app", "old", []byte("{}"), layer(3, 600_000))
	if p := near.plan(api.MirrorPlanRequest{}); len(p.Upstreams) != 0 || p.Bytes != 0 || *p.Seconds != 0 {
		t.Errorf("nothing is mirrored: %+v", p)
	}

	// An object that is not applied.
	doc := "apiVersion: skerry.dev/v1\nkind: Upstream\nmetadata: {name: other}\nspec: {registry: '" + l.host + "', " +
		"mirror: [{repository: org/app, semver: '>=1'}, {repository: org/none}], " +
		"link: {bytesPerSecond: 10k, monthlyBytes: 10M}}\n"
	p := near.plan(api.MirrorPlanRequest{Upstreams: []string{doc}})
	if len(p.Upstreams) != 1 {
		t.Fatalf("%+v", p)
	}
	u := p.Upstreams[0]
	if u.Images != 3 || u.NewBytes < 900_000 || u.NewBytes > 901_000 || u.Bytes <= u.NewBytes || u.Bytes > 905_000 {
		t.Errorf("what comes: %+v", u)
	}
	if *u.Seconds < 89 || *u.Seconds > 100 || *p.Seconds != *u.Seconds || *u.Left > 10_000_000 || *u.Left < 9_900_000 {
		t.Errorf("it takes %d s, and %d may come", *u.Seconds, *u.Left)
	}
	if len(u.Errors) != 1 || !strings.Contains(u.Errors[0], "org/none") {
		t.Errorf("what cannot be looked at: %q", u.Errors)
	}
	if *p.Disk != u.NewBytes || *p.DiskFree <= 0 {
		t.Errorf("disks: %d of %d", *p.Disk, *p.DiskFree)
	}
	if n := l.gets("/blobs/"); n > 0 {
		t.Errorf("%d blobs came", n)
	}

	// What is here does not come again.
	near.want(http.StatusOK, http.MethodGet, "/v2/plant/org/app/manifests/1", "", nil)
	near.want(http.StatusOK, http.MethodGet, blobPath("plant/org/app", shared), "", nil)
	images := api.MirrorPlanRequest{Images: []string{l.host + "/org/app:1", l.host + "/org/app:3"}}
	eventuallySlow(t, "it is here", func() bool {
		p = near.plan(images)
		return p.Bytes < 601_000
	})
	u = p.Upstreams[0]
	if p.Images != 2 || p.Bytes < 600_000 || *p.Disk < 600_000 || u.Name != "plant" || u.Rate != 100_000 {
		t.Errorf("the rest: %+v", p)
	}

	l.cut.Store(true)
	if p = near.plan(images); len(p.Upstreams[0].Errors) != 2 || p.Bytes > 0 {
		t.Errorf("it does not answer: %+v", p)
	}
	if _, err := near.client().PlanMirror(t.Context(), api.MirrorPlanRequest{Upstreams: []string{
		strings.Replace(doc, "semver: '>=1'", "semver: newest", 1),
	}}, func(api.MirrorPlan) {}); err == nil || !strings.Contains(err.Error(), "newest") {
		t.Errorf("a mistaken object: %v", err)
	}
}

// What comes from an upstream comes over two lines where the zone has one: the narrower says how long it takes.
func TestAPlanReckonsWithTheLineOfTheZone(t *testing.T) {
	faketime.Parallel(t)
	cfg := appliance.Config{Data: t.TempDir(), Zone: "Ship"}
	far, near, l := startCacheWith(t, cfg, "link: {bytesPerSecond: 100k, monthlyBytes: 10M}")
	far.putImage("org/app", "1", []byte("{}"), layer(1, 600_000))
	images := api.MirrorPlanRequest{Images: []string{l.host + "/org/app:1"}}
	const month = 28 * 24 * 3600
	for _, c := range []struct {
		zone, bound string
		rate, left  int64 // what may come
		least, most int64 // seconds
	}{
		{"", "Upstream/plant", 100_000, 10_000_000, 6, 7},
		{"bytesPerSecond: 1M, monthlyBytes: 50M", "Upstream/plant", 100_000, 10_000_000, 6, 7},
		{"bytesPerSecond: 10k", "Zone/ship", 10_000, 10_000_000, 60, 65},
		{"monthlyBytes: 250k", "Zone/ship", 100_000, 250_000, month, 4 * month},
	} {
		if c.zone != "" {
			near.zone(c.zone)
		}
		p := near.plan(images)
		u := p.Upstreams[0]
		if u.BoundBy != c.bound || u.Rate != c.rate || *u.Left > c.left || *u.Left < c.left-20_000 {
			t.Errorf("%s lets %d bytes a second come, and %d this month; want %+v", u.BoundBy, u.Rate, *u.Left, c)
		}
		if *u.Seconds < c.least || *u.Seconds > c.most || *p.Seconds != *u.Seconds {
			t.Errorf("zone {%s}: it takes %d s, and all %d s; want %d to %d", c.zone, *u.Seconds, *p.Seconds, c.least, c.most)
		}
	}
}
