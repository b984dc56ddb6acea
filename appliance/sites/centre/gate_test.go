package centre_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/admission/admissiontest"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/appliance/sites/carrier"
	"skerry.dev/skerry/appliance/sites/sitestest"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/tagmove"
)

var gatedBuilds = []ocitest.Image{ocitest.NewImage("0"), ocitest.NewImage("1"), ocitest.NewIndex("2")}

func versionOf(build int) meta.Tag { return meta.Tag(fmt.Sprint("1.", build)) }

// A gatedFleet is a centre with a gate, which sends the tag stable and the highest version to one site.
type gatedFleet struct {
	*sitestest.World
	ship *sitestest.Site
	disk carrier.Disk // empty if the site has a link
}

// newGatedFleet returns a fleet whose site has the first build.
func newGatedFleet(w *sitestest.World, byDisk bool) gatedFleet {
	f := gatedFleet{World: w, ship: w.NewSite("ship", nil)}
	if byDisk {
		f.disk = carrier.Disk(w.Dir())
	}
	f.release(0)
	admissiontest.Gate(w.T, w.Centre.Meta, "team/*")
	w.Centre.EditRollout("main", func(spec *resource.RolloutSpec) {
		spec.Images = []resource.RolloutImages{
			{Repository: string(ownRepo), Newest: 1, Order: resource.OrderVersion}, {Repository: "team/*"},
		}
		spec.Images[1].Tags = []string{"stable"}
	})
	f.ship.Join(byDisk)
	f.has("1.0:0 stable:0")
	return f
}

func (f gatedFleet) release(n int) {
	f.Must(f.Centre.Push(ownRepo, gatedBuilds[n], versionOf(n), "stable"))
}

func (f gatedFleet) judge(i ocitest.Image, failure string) {
	admissiontest.Judge(f.T, f.Centre.Meta, ownRepo, i.Digest, failure)
}

// sync updates the site, and returns the builds of its tags.
func (f gatedFleet) sync() map[meta.Tag]int {
	f.Pass(time.Second)
	if f.disk != "" {
		_, err := f.Centre.Write(f.disk, "ship")
		f.Must(err)
		_, err = f.ship.Read(f.disk)
		f.Must(err)
	} else {
		_, err := f.ship.Agent.Change(f.T.Context(), api.CentreChange{Action: api.CentreResume})
		f.Must(err)
		f.Pass(2 * syncTakes)
	}
	builds := map[meta.Tag]int{}
	tags, _ := f.ship.Meta.LastPushes(ownRepo) // the repository may not exist
	for tag, push := range tags {
		builds[tag] = slices.IndexFunc(gatedBuilds, func(b ocitest.Image) bool { return b.Digest == push.Digest })
	}
	return builds
}

// has checks the result of sync, as words TAG:BUILD.
func (f gatedFleet) has(want string) {
	f.T.Helper()
	if got := fmt.Sprint(f.sync()); got != "map["+want+"]" {
		f.T.Fatalf("the site has %s, want %s; %+v", got, want, f.status())
	}
}

func (f gatedFleet) status() api.RolloutStatus {
	all, err := f.Centre.Rollouts(f.T.Context(), "main")
	f.Must(err)
	return all.Rollouts[0]
}

func (f gatedFleet) reports(state, problem string) {
	f.T.Helper()
	if s := f.status(); s.State != state || !strings.Contains(s.Problem, problem) {
		f.T.Errorf("the rollout is %+v, want %s and %q", s, state, problem)
	}
}

func TestARolloutSaysWhatItLeavesOut(t *testing.T) {
	sitestest.Run(t, func(w *sitestest.World) {
		f := newGatedFleet(w, false)
		f.release(1)
		f.has("1.0:0 stable:0")
		f.reports(api.StateWaiting, "team/app:1.1 is left out")
		f.judge(gatedBuilds[1], "CVE-1")
		f.reports(api.StateReady, "CVE-1")
		w.Centre.EditRollout("main", func(spec *resource.RolloutSpec) {
			spec.Images = spec.Images[:1]
			spec.Images[0].Tags = []string{"1.1"}
		})
		f.has("1.0:0 stable:0")
		f.reports(api.StateWaiting, "CVE-1")
		f.judge(gatedBuilds[1], "")
		f.has("1.1:1")
	})
}

func TestPinsAndWithdrawalsMindBlocks(t *testing.T) {
	sitestest.Run(t, func(w *sitestest.World) {
		f, ctx := newGatedFleet(w, false), w.T.Context()
		pin := func(action string) error {
			_, err := w.Centre.PinRollout(ctx, api.RolloutPin{Name: "main", Action: action})
			return err
		}
		f.release(1)
		f.judge(gatedBuilds[1], "")
		w.Must(pin(api.PinSet))
		admissiontest.Block(w.T, w.Centre.Meta, gatedBuilds[1].Digest)
		f.reports(api.StateDegraded, "is blocked: incident")
		disk, err := w.Centre.Disk(ctx, api.SiteDiskRequest{Sites: []string{"ship"}})
		if err != nil || len(disk.Images) > 0 || len(disk.Lacking) == 0 {
			w.T.Errorf("a disk has %v and lacks %q, %v", disk.Images, disk.Lacking, err)
		}
		w.Must(pin(api.PinClear))
		f.has("1.0:0 stable:0")
		if err := pin(api.PinUndo); !strings.Contains(fmt.Sprint(err), "is blocked") {
			w.T.Errorf("an undo to the blocked image: %v", err)
		}
		_, err = w.Centre.Withdraw(ctx, api.WithdrawRequest{Image: "team/app:stable"})
		w.Must(err)
		f.has("1.0:0 stable:0")
	})
}

func TestAWithdrawalBringsNoBlockedImageBack(t *testing.T) {
	for _, blockFirst := range []bool{true, false} {
		sitestest.Run(t, func(w *sitestest.World) {
			f, bad := newGatedFleet(w, false), gatedBuilds[0].Digest
			if blockFirst {
				admissiontest.Block(w.T, w.Centre.Meta, bad)
				f.has("")
			}
			q := api.WithdrawRequest{Image: "team/app@" + bad.String()}
			result, err := w.Centre.Withdraw(w.T.Context(), q)
			w.Must(err)
			if !blockFirst {
				admissiontest.Block(w.T, w.Centre.Meta, bad)
			}
			f.has("")
			if s := f.status(); s.Images != 0 || s.Ready != 1 || len(result.Changes) > 0 {
				w.T.Errorf("the changes are %q, and the rollout is %+v", result.Changes, s)
			}
			admissiontest.Unblock(w.T, w.Centre.Meta, bad)
			f.has("")
			q.Lift = true
			_, err = w.Centre.Withdraw(w.T.Context(), q)
			w.Must(err)
			f.has("1.0:0 stable:0")
		})
	}
}

func TestLateDeniedPartsTakeNothingFromSites(t *testing.T) {
	sitestest.Run(t, func(w *sitestest.World) {
		f, sparse := newGatedFleet(w, false), gatedBuilds[2]
		sparse.Entries = sparse.Entries[:1]
		w.Must(w.Centre.Push(ownRepo, sparse, "1.2"))
		f.judge(sparse.Entries[0], "")
		f.has("1.2:2 stable:0")
		w.Must(w.Centre.Push(ownRepo, gatedBuilds[2].Entries[1]))
		w.Must(w.Centre.Push(ownRepo, sparse.Referrer("sbom")))
		admissiontest.Block(w.T, w.Centre.Meta, sparse.Referrer("sbom").Digest)
		f.has("1.2:2 stable:0")
		f.reports(api.StateReady, "")

		f.ship = w.NewSite("new", nil)
		f.ship.Join(false)
		f.has("1.2:2 stable:0")
	})
}

func TestASiteSkipsWhatItBlocks(t *testing.T) {
	for _, byDisk := range []bool{false, true} {
		for _, bad := range []ocitest.Image{gatedBuilds[2], gatedBuilds[2].Entries[1]} {
			sitestest.Run(t, func(w *sitestest.World) {
				f := newGatedFleet(w, byDisk)
				admissiontest.Gate(w.T, w.Centre.Meta)
				w.Must(w.Centre.Push("team/tool", gatedBuilds[0], "stable"))
				f.sync()
				admissiontest.Block(w.T, f.ship.Meta, bad.Digest)
				f.release(2)
				w.Must(w.Centre.Push("team/tool", gatedBuilds[1], "stable"))
				f.has("1.0:0 stable:0")
				if tool, err := f.ship.Meta.ResolveTag("team/tool", "stable"); tool.Digest != gatedBuilds[1].Digest {
					w.T.Errorf("another tag has not moved: %v", err)
				}
				got, err := f.ship.Agent.ReadDisk(w.T.Context(), api.CentreDiskRequest{})
				holdsTurn := strings.Contains(string(got.Report.Text), "canFetch")
				if len(got.LeftOut) != 2 || holdsTurn || f.ship.HasConfig(ownRepo, gatedBuilds[2].Entries[0]) {
					w.T.Errorf("the site reports %s, %v", got.Report.Text, err)
				}
				admissiontest.Unblock(w.T, f.ship.Meta, bad.Digest)
				f.has("1.2:2 stable:2")
			})
		}
	}
}

func TestASiteWaitsForItsOwnGate(t *testing.T) {
	sitestest.Run(t, func(w *sitestest.World) {
		f := newGatedFleet(w, false)
		admissiontest.Gate(w.T, f.ship.Meta, "*")
		f.release(1)
		f.judge(gatedBuilds[1], "")
		f.has("1.0:0 stable:0")
		admissiontest.Judge(w.T, f.ship.Meta, ownRepo, gatedBuilds[1].Digest, "")
		f.has("1.1:1 stable:1")
	})
}

func TestAMirrorKeepsItsImageUntilThePass(t *testing.T) {
	sitestest.Run(t, func(w *sitestest.World) {
		p := newPlace("centre", w.Centre.Registry, new(atomic.Pointer[sites.Set]), w.Centre.Protect)
		up, old, next := p.NewUpstream(), ocitest.NewIndex("old"), ocitest.NewIndex("next")
		serves := func(want ocitest.Image, status string) {
			w.T.Helper()
			w.Pass(6 * time.Second)
			tag, err := p.Meta.ResolveTag(cachedRepo, "1")
			failing := fmt.Sprint(up.Cache.UpstreamStatus()[0].Failing)
			if tag.Digest != want.Digest || !strings.Contains(failing, status) {
				w.T.Errorf("got %s (%v) and the status %s, want %s and %q", tag.Digest, err, failing, want.Digest, status)
			}
		}
		w.Must(up.Push(ownRepo, old, "1"))
		up.Configure(`[{"repository":"team/app"}]`, false)
		up.Poll()
		admissiontest.Gate(w.T, p.Meta, "up/*")
		w.Must(up.Push(ownRepo, next, "1"))
		var running sync.WaitGroup
		defer running.Wait()
		ctx, stop := context.WithCancel(w.T.Context())
		defer stop()
		running.Go(func() { _ = up.Importer.Run(ctx) })
		serves(old, "waits for its vulnerability scan")
		admissiontest.Judge(w.T, p.Meta, cachedRepo, next.Entries[0].Digest, "")
		admissiontest.Judge(w.T, p.Meta, cachedRepo, next.Entries[1].Digest, "CVE-1")
		serves(old, "CVE-1")

		w.Skip(2 * day)
		_, err := p.GC.Prune(ctx, api.PruneRequest{KeepTagRevisions: new(0), KeepYoungerThan: new(time.Duration)}, "admin")
		w.Must(err)
		_ = up.Cache.Evictor.Free(ctx, sitestest.Plenty) // it cannot free that much
		w.Must(p.Pull(cachedRepo, next.Digest))

		scheduled := api.ImportRequest{Source: sitestest.UpstreamHost + "/team/app:1"}
		if _, err := up.Importer.ImportAsPush(ctx, scheduled, tagmove.Named, meta.ActorStream); !admission.Denied(err) {
			w.T.Errorf("the scheduled import of an image stream: %v", err)
		}
		admissiontest.Judge(w.T, p.Meta, cachedRepo, next.Entries[1].Digest, "")
		serves(next, "[]")
	})
}
