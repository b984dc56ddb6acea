package console_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/console"
	"skerry.dev/skerry/meta"
)

// operations records what the control API was asked to do. Other operations panic.
type operations struct {
	api.Operator

	mu  sync.Mutex // guards all
	all []string

	hold chan struct{} // if not nil, imports wait until it is closed
	sole int           // how many blobs only the node b has

	corrupt []string // the manifests that a scrub finds
}

func (o *operations) add(what string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.all = append(o.all, what)
}

// taken returns the operations since the last call.
func (o *operations) taken() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	all := strings.Join(o.all, ", ")
	o.all = nil
	return all
}

// rehearsed marks the name of an operation as a dry run.
func rehearsed(what string, dryRun bool) string {
	if dryRun {
		return what + " (dry run)"
	}
	return what
}

func (o *operations) Collect(ctx context.Context, q api.CollectRequest) (api.CollectReport, error) {
	what := "collect"
	if q.Now {
		what = "collect now"
	}
	o.add(rehearsed(what, q.DryRun))
	outcome.Warn(ctx, "repeat this later")
	return api.CollectReport{DryRun: q.DryRun, Now: q.Now, Bytes: 3 << 30}, nil
}

func (o *operations) Retain(_ *http.Request, q api.RetentionRequest, _ string) (api.RetentionReport, error) {
	o.add(rehearsed("retain", q.DryRun))
	return api.RetentionReport{
		DryRun: q.DryRun, Deleted: 1, FreedBytes: 1 << 20, Until: time.Now().Add(time.Hour),
		Images: []api.RetainedTag{
			{Repository: "web/shop", Tag: "pr-1", Delete: true, Rule: "old/1", Reason: hostile},
			{Repository: "web/shop", Tag: "2.14.0", Rule: "old/1", Reason: "young"},
		},
	}, nil
}

func (o *operations) DrainMember(_ context.Context, name string, back bool, _ string) error {
	if back {
		o.add("activate " + name)
		return nil
	}
	o.add("drain " + name)
	return nil
}

// RemoveMember refuses without force, as for a node that has the only copy of something.
func (o *operations) RemoveMember(_ context.Context, name string, force bool, _ string) error {
	if name == "a" {
		return fmt.Errorf("%w: node a is still draining; repeat this command", api.ErrConflict)
	}
	if !force {
		o.add("remove " + name)
		return fmt.Errorf("%w: it has the only copy of %d blobs", api.ErrConflict, max(o.sole, 2))
	}
	o.add("remove " + name + " by force")
	return nil
}

func (o *operations) Invite(context.Context, time.Time, string) (string, error) {
	o.add("invite")
	return "the-secret", nil
}

func (o *operations) Invitations(context.Context) ([]api.Invitation, error) {
	return []api.Invitation{{ID: "7f", Expires: time.Now().Add(time.Hour), Actor: "root"}}, nil
}

func (o *operations) RevokeInvitation(_ context.Context, id, _ string) error {
	o.add("revoke " + id)
	return nil
}

func (o *operations) Scrub(
	_ context.Context, _ api.ScrubRequest, progress func(api.ScrubReport),
) (api.ScrubReport, error) {
	o.add("scrub")
	progress(api.ScrubReport{Blobs: 1, Bytes: 10, TotalBytes: 20})
	return api.ScrubReport{Blobs: 2, Bytes: 20, TotalBytes: 20, CorruptManifests: o.corrupt}, nil
}

func (*operations) Objects(_ context.Context, kind string) ([][]byte, error) {
	if kind != "Upstream" {
		return nil, fmt.Errorf("%w: objects of the kind %s", api.ErrInvalid, kind)
	}
	return [][]byte{[]byte(`{"kind": "Upstream", "metadata": {"name": "quay.io"}, "status": {"x": 1}, "spec": {"mirror": [
		{"repository": "ceph/ceph", "tags": ["v20"], "semver": ">=1.2"}, {"repository": "prometheus/prometheus"}]}}`)}, nil
}

func (o *operations) PlanMirror(
	_ context.Context, q api.MirrorPlanRequest, _ func(api.MirrorPlan),
) (api.MirrorPlan, error) {
	o.add(fmt.Sprint("plan ", q.Images))
	seconds := int64(7800)
	return api.MirrorPlan{Images: 38, Bytes: 14 << 30, Seconds: &seconds, Upstreams: []api.UpstreamPlan{
		{Registry: "quay.io", Images: 38, Bytes: 14 << 30, Seconds: &seconds, Errors: []string{hostile}},
	}}, nil
}

func (o *operations) Import(
	_ context.Context, q api.ImportRequest, _ string, _ func(api.ImportReport),
) (api.ImportReport, error) {
	if o.hold != nil {
		<-o.hold
	}
	if q.Source == "broken" {
		return api.ImportReport{}, errors.New("the other registry has hung up")
	}
	if q.Source == "refused" {
		return api.ImportReport{}, fmt.Errorf("%w: there is no such image", api.ErrInvalid)
	}
	o.add(fmt.Sprintf("import %s %s %s into %s:%s", q.Source, q.Filter.Tags, q.Platforms, q.Repository, q.Tag))
	return api.ImportReport{
		Images: []api.ImportedImage{{Repository: "base/ceph", Tag: "v20"}}, Bytes: 1 << 20, TotalBytes: 1 << 20,
		Lacking: []string{hostile},
	}, nil
}

// hostile is text that pages must escape.
const hostile = `"><script>alert(1)</script>` + "\u202e"

// control returns a control API for administrators.
func (w *world) control(a *auth.Authority) http.Handler {
	return api.Handler(api.Config{
		Operator: &w.did, Log: slog.New(slog.NewTextHandler(w.Output(), nil)),
		Audit: func(*http.Request, string, error) {},
		Admit: func(r *http.Request) (string, error) {
			v, err := view(a, r)
			if err == nil && !v.Admin {
				err = api.ErrForbidden
			}
			return "", err
		},
	})
}

// settings returns the settings that the pages explain.
func settings() *config.Live {
	live := new(config.Live)
	live.Set(config.Config{DiskSoft: 80, DiskHigh: 90, DiskCritical: 95, Grace: 24 * time.Hour, CollectEvery: time.Hour})
	return live
}

// jobs returns jobs that run until the end of the test.
func (w *world) jobs() *console.Jobs {
	j := console.NewJobs()
	ctx, stop := context.WithCancel(context.Background())
	over := make(chan struct{})
	go func() {
		defer close(over)
		_ = j.Run(ctx) // returns nil
	}()
	w.Cleanup(func() { stop(); <-over })
	return j
}

// alone is a cluster of one node.
type alone struct{}

func (alone) Node() string { return "1" }

func (alone) Forward(http.ResponseWriter, *http.Request, string) error { return meta.ErrNotFound }

// follow posts a form, and returns the page to which the answer redirects.
func (b *browser) follow(path string, form url.Values) string {
	b.Helper()
	status, text, head := b.post(path, form)
	if status != http.StatusSeeOther {
		b.Fatalf("%s with %v: %d\n%s", path, form, status, text)
	}
	status, text, _ = b.get(head.Get("Location"))
	if status != http.StatusOK {
		b.Fatalf("%s: %d\n%s", head.Get("Location"), status, text)
	}
	return text
}

func TestOnlyAdministratorsOperate(t *testing.T) {
	w, as := team(t)
	for _, page := range []struct {
		path string
		do   []string
	}{
		{"/console/disk/", []string{"collect", "free", "free-now", "retention", "retention-now", "pruner", "pruner-on"}},
		{"/console/nodes/", []string{"drain", "activate", "invite", "revoke", "scrub"}},
		{"/console/nodes/remove?node=a", []string{""}},
		{"/console/upstreams/", []string{"plan"}},
		{"/console/upstreams/import", []string{"import", "plan"}},
		{"/console/upstreams/change", []string{"check", "apply"}},
		{"/console/upstreams/connect", []string{"test", "save"}},
		{"/console/upstreams/delete?name=quay.io", []string{""}},
		{"/console/quotas/", nil},
		{"/console/retention/change", []string{"check", "apply"}},
		{"/console/webhooks/delete?name=ci", []string{""}},
		{"/console/webhooks/test", []string{""}},
		{"/console/jobs/1-X/-/cancel", []string{""}},
		{"/console/jobs/1-X/-/import", []string{""}},
	} {
		for who, want := range map[string]int{
			"anonymous": http.StatusSeeOther, "pull": http.StatusForbidden, "push": http.StatusForbidden,
		} {
			if status, _, _ := as[who].get(page.path); status != want {
				t.Errorf("%s as %s: %d, want %d", page.path, who, status, want)
			}
			for _, do := range page.do {
				if status, _, _ := as[who].post(page.path, url.Values{"do": {do}}); status != want {
					t.Errorf("%s: %s as %s: %d, want %d", page.path, do, who, status, want)
				}
			}
		}
		if _, text, _ := as["push"].get("/console/images/"); strings.Contains(text, page.path) {
			t.Errorf("the menu of a user has %s", page.path)
		}
	}
	if did := w.did.taken(); did != "" {
		t.Errorf("users did this: %s", did)
	}
}
