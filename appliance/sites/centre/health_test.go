package centre_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/health"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/sites/sitestest"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/test/rounds"
)

// A condition is a state of a site, with what its centre must show.
type condition struct {
	name    string
	change  func(context.Context, *api.Status) error
	level   problem.Level
	problem string // a part of the column PROBLEM
	failed  bool
}

func having(all ...problem.Problem) func(context.Context, *api.Status) error {
	return func(_ context.Context, s *api.Status) error {
		s.Problems = all
		return nil
	}
}

var conditions = []condition{
	{"healthy", having(problem.BackupOld.New("a note")), problem.OK, "", false},
	{"backup", having(problem.BackupFailed.New("password=hunter2")), problem.Warning, "backup has failed", false},
	{"expired", func(_ context.Context, s *api.Status) error {
		s.TLS.Certificates = []api.Certificate{{Expired: true}}
		s.Problems = health.OfFields(*s, time.Now())
		return nil
	}, problem.Critical, "no machine can pull: The certificate has expired.", true},
	{"removed", func(_ context.Context, s *api.Status) error {
		s.ReadReady, s.Problems = false, problem.RequestsRefused.If("removed")
		return nil
	}, problem.Critical, "no machine can pull: This node rejects all requests.", true},
	{"failing", func(context.Context, *api.Status) error {
		return errors.New("password=hunter2")
	}, problem.Warning, "unknown", false},
	{"hanging", func(ctx context.Context, _ *api.Status) error {
		wait.For(ctx, 30*time.Second)
		return nil
	}, problem.Warning, "unknown", false},
	{"starting", having(firstScan()), problem.OK, "", false},
	{"two", having(problem.DiskSlow.New("x"), problem.NodesAway.New("x")), problem.Warning, "slow. (and 1 more)", false},
	{"centre", func(_ context.Context, s *api.Status) error {
		s.Sites = &api.SitesSummary{Unhealthy: []string{"boat"}, OwnProblems: true}
		s.Problems = health.OfFields(*s, time.Now())
		return nil
	}, problem.Warning, "1 site reports problems", false},
	{"echo", func(_ context.Context, s *api.Status) error {
		s.Sites = &api.SitesSummary{Unhealthy: []string{"centre"}}
		s.Problems = health.OfFields(*s, time.Now())
		return nil
	}, problem.OK, "", false},
}

// A patient is a site whose status and requests the test sets.
type patient struct {
	*sitestest.Site
	w *sitestest.World

	condition, requested atomic.Int64
	reports              atomic.Int64
}

// newPatient returns a healthy site that has joined. With a line, it polls at this interval.
func newPatient(w *sitestest.World, byDisk bool, every string) *patient {
	p := &patient{w: w}
	p.Site = w.NewSite("ship", func(time.Time) { p.reports.Add(1) })
	p.Health = func(ctx context.Context) (api.Status, error) {
		s := api.Status{ReadReady: true, WriteReady: true, Disk: api.DiskStatus{Pressure: "normal"}}
		err := conditions[p.condition.Load()].change(ctx, &s)
		return s, err
	}
	p.Requests = func() (all api.Requests, _ error) {
		for n := range p.requested.Load() {
			name := fmt.Sprint("vendor.example/tool:v", n)
			all.Images = append(all.Images, api.RequestedImage{Name: name, By: "token:machines", From: "10.0.0.7"})
		}
		all.Recent = len(all.Images)
		return all, nil
	}
	p.Join(byDisk)
	w.Centre.EditSite("ship", func(o *resource.SiteObject) {
		w.Must(json.Unmarshal([]byte(`{"every":"`+every+`"}`), &o.Spec))
	})
	p.Restart()
	w.Pass(5 * time.Second)
	return p
}

func (p *patient) sendDisk() {
	got, err := p.Agent.ReadDisk(p.w.T.Context(), api.CentreDiskRequest{})
	p.w.Must(err)
	_, err = p.w.Centre.Report(p.w.T.Context(), got.Report)
	p.w.Must(err)
}

func (p *patient) row() api.SiteStatus {
	row, err := p.w.Centre.Site(p.w.T.Context(), p.Name)
	p.w.Must(err)
	return row
}

// A healthModel is what the centre must know of a site.
type healthModel struct {
	condition condition
	requested int
	limit     int // of the names in a report
	stale     bool
}

// mismatch describes how a row differs from the model, or returns "".
func (m healthModel) mismatch(row api.SiteStatus) string {
	level := m.condition.level
	if m.stale && level == problem.OK {
		level = api.LevelUnknown
	}
	waits := row.State == api.StateWaiting || row.State == api.StateByDisk // then the row explains that first
	text, _ := json.Marshal(row)
	switch h := row.Health; {
	case h.Level() != level || h.Stale != m.stale:
		return fmt.Sprintf("want the level %s, stale %t: %s", level, m.stale, text)
	case !strings.Contains(row.Problem, m.condition.problem) && !waits:
		return fmt.Sprintf("want the problem %q: %s", m.condition.problem, text)
	case (row.State == api.StateFailed) != m.condition.failed && row.State != api.StateAway:
		return fmt.Sprintf("want failed %t: %s", m.condition.failed, text)
	case len(h.Requests.Images) != min(m.requested, m.limit) || h.MoreRequests != max(m.requested-m.limit, 0):
		return fmt.Sprintf("want %d requests: %s", m.requested, text)
	case strings.Contains(string(text), "hunter2") || strings.Contains(string(text), "10.0.0.7"):
		return fmt.Sprintf("a text or an address has left the site: %s", text)
	}
	return ""
}

// playHealth takes random steps, and describes the first mismatch. With an odd seed, the site has only disks.
func playHealth(w *sitestest.World, seed uint64) string {
	random, byDisk := rand.New(rand.NewPCG(seed, 0)), seed%2 == 1
	p, m := newPatient(w, byDisk, "1m"), healthModel{limit: 20}
	if byDisk {
		m.limit = 100
	}
	var trace []string
	for step := range 12 {
		action := []string{"report", "report", "silence", "restart"}[min(step, 1)*random.IntN(4)]
		p.condition.Store(random.Int64N(int64(len(conditions))))
		p.requested.Store([]int64{0, 1, 20, 130}[random.IntN(4)])
		trace = append(trace, action+" "+conditions[p.condition.Load()].name)
		p.Messages.Store(0)
		switch {
		case action == "report" && byDisk:
			p.sendDisk()
		case action == "report": // the second report is saved, if the first one was too early
			p.Messages.Store(sitestest.Plenty)
			w.Pass(8 * time.Minute)
		case action == "silence" && byDisk:
			w.Skip(15 * 24 * time.Hour)
		case action == "silence":
			w.Pass(4 * time.Minute)
		default:
			w.Centre.Restart()
		}

		if action == "report" {
			m.condition, m.requested, m.stale = conditions[p.condition.Load()], int(p.requested.Load()), false
		} else if action == "silence" || !byDisk {
			m.stale = true
		}
		if why := m.mismatch(p.row()); why != "" {
			return fmt.Sprintf("after %q: %s", trace, why)
		}
	}
	return ""
}

func TestTheCentreShowsTheLastReportedHealth(t *testing.T) {
	for seed := range rounds.Of[uint64](12, 100) {
		var why string
		sitestest.Run(t, func(w *sitestest.World) { why = playHealth(w, seed) })
		if why != "" {
			t.Fatalf("seed %d: %s", seed, why)
		}
	}
}

func TestAFlappingProblemCausesFewWrites(t *testing.T) {
	sitestest.Run(t, func(w *sitestest.World) {
		p := newPatient(w, false, "5s")
		var writes atomic.Int64
		w.Centre.Watch(func() { writes.Add(1) })
		for n := range int64(180) { // half an hour
			p.condition.Store(n % 3)
			p.requested.Store(n % 20)
			w.Pass(10 * time.Second)
		}
		if n := writes.Load(); n == 0 || n > 7 {
			w.T.Errorf("the centre has written %d times, want once in 5 minutes", n)
		}
	})
}

func TestOnlyAProblemMakesAReportUrgent(t *testing.T) {
	sitestest.Run(t, func(w *sitestest.World) {
		p := newPatient(w, false, "1h")
		before := p.reports.Load()
		p.requested.Store(3)
		w.Pass(10 * time.Minute)
		if n := p.reports.Load() - before; n > 0 {
			w.T.Errorf("requests have caused %d reports", n)
		}

		p.condition.Store(1)
		w.Pass(time.Minute)
		if row := p.row(); row.Health.Level() != problem.Warning || row.Health.Requested() != 3 {
			w.T.Errorf("after a minute, the health is %+v", row.Health)
		}
		rows, err := w.Centre.Sites(w.T.Context(), api.SitesQuery{})
		if err != nil || rows[0].Health.Requests.Images != nil || rows[0].Health.MoreRequests != 3 {
			w.T.Errorf("the list must only count the requests: %+v (%v)", rows[0].Health, err)
		}
	})
}

// A leader that leaves in a scale-down rejects requests for a while, and the other nodes serve them.
func TestALeaderThatStopsDoesNotFailItsSite(t *testing.T) {
	sitestest.Run(t, func(w *sitestest.World) {
		p, closing := newPatient(w, false, "5s"), make(chan struct{})
		p.Closing = closing
		p.Restart()
		w.Pass(time.Minute)

		close(closing)
		p.condition.Store(int64(slices.IndexFunc(conditions, func(c condition) bool { return c.name == "removed" })))
		w.Pass(time.Minute)
		if row := p.row(); row.State == api.StateFailed || row.Health.Level() != problem.OK {
			w.T.Errorf("the site is %s, with the health %+v", row.State, row.Health)
		}
	})
}

func firstScan() problem.Problem {
	p := problem.MetadataUnverified.New("Node a " + health.FirstScan)
	p.Cause = problem.CauseFirstScan
	return p
}
