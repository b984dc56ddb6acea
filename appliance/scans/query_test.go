package scans_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/scans"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

var member = api.Viewer{MayPull: func(_ context.Context, repo meta.RepoName) (bool, error) {
	return repo.Namespace() == "team", nil
}}

// seenBy returns the responses to all kinds of queries.
func (w *world) seenBy(s *scans.Service, v api.Viewer) (all []string) {
	for _, q := range []api.ScanQuery{
		{},
		{ID: spring.ID},
		{Package: "spring"},
		{Package: "secret"},
		one("team/pay:1"), one("hidden/a:1"), one("out:1"),
		{Search: "ring"},
		{Search: "secr"},
		{Search: spring.ID},
	} {
		r, err := s.Scan(w.Context(), v, q)
		text, _ := json.Marshal(r)
		all = append(all, fmt.Sprintln(string(text), err))
	}
	return all
}

func TestHiddenRepositoriesChangeNoResponse(t *testing.T) {
	scanned(t, func(w *world) {
		w.configure(resource.ScannerSpec{Repositories: []string{"*/*"}, Ignore: []resource.ScanIgnore{
			accept(spring.ID, "hidden/*", "other"), accept("CVE-404", "hidden/*", ""),
		}})
		before := w.seenBy(w.service, member)
		w.cfg.InRollouts = func() (map[string]meta.InUse, error) {
			return map[string]meta.InUse{"ships": repository("team/pay")}, nil
		}
		w.restart()
		w.worker.fail("read broken", errors.New("input/output error"))
		w.push("hidden/a:1", "spring", "secret")
		w.push("hidden/b:1", "broken")
		w.push("hidden/c:1", "?program")
		w.claim("hidden/d:1", "", "absent")
		w.push("out:1", "spring")
		w.settle()
		w.equal(w.seenBy(w.service, member), before)
		w.equal(w.report(everything).Images,
			"3 of 5 images, 1 incomplete, 1 pending, 1 with unassessed items, 2 repositories not selected")
		w.equal(w.report(one("team/pay:1")).Items[0].Use.Rollouts, "[ships]")
		w.equal(w.service.Status(w.Context()).CriticalInUse, 1)
		_, err := w.service.Scan(w.Context(), admin, one("out:1"))
		w.equal(errors.Is(err, api.ErrConflict), true)
	})
}

func TestAClaimedLayerRevealsNoPackagesButAnEvictedOneKeepsThem(t *testing.T) {
	scanned(t, func(w *world) {
		w.must(w.store.BeginEvictions(w.Context()))
		w.claim("cache:1", "", "spring")
		w.claim("cache:2", "", "spring zlib")
		w.settle()
		w.want(everything, "cache[1] Incomplete unknown", "cache[2] Incomplete unknown", pay)
		w.must(w.store.FetchedBlob(w.Context(), "cache", digest.FromString("spring zlib"), 1))
		w.settle()
		w.evict("spring zlib")
		w.pass(50 * time.Hour) // two sweeps
		w.want(everything, "cache[1] Incomplete unknown", "cache[2] Covered 1 critical", pay)
	})
}

func TestAnIndexHasTheWorstStateOfItsPlatforms(t *testing.T) {
	scanned(t, func(w *world) {
		absent := digest.FromString("absent")
		chart := w.put(w.manifest("a:chart", "application/vnd.cncf.helm.config.v1+json", "chart", "chart"))
		both := w.pushIndex("a:both", w.push("a", "spring"), w.push("a", "spring", "bash"), absent, chart)
		w.pushIndex("a:none", absent, chart)
		w.worker.fail("read slow", context.DeadlineExceeded)
		w.pushIndex("a:outer", both, w.push("a", "slow"))
		w.settle()
		w.want(everything, "a[both] Covered 1 critical", "a[none] Incomplete unknown", "a[outer] Pending 1 critical", pay,
			"ScanLayersUnread")
		i := w.report(one("a:both")).Items[0]
		w.equal(i.AbsentPlatforms, "[linux/cpu2]")
		w.equal(i.Platforms[1].Platform+": "+i.Platforms[1].Summary(), "linux/cpu1: 1 critical in 2 packages")
		w.equal(len(w.report(api.ScanQuery{ID: spring.ID}).Items[0].Matches), 1)
		w.equal(w.report(one("a:chart")).Items[0].Coverage, api.NotApplicable)
	})
}

func TestTheAllowlistHasAScopeAndExpires(t *testing.T) {
	scanned(t, func(w *world) {
		w.push("other:1", "spring")
		tomorrow := time.Now().UTC().AddDate(0, 0, 1).Format(time.DateOnly)
		w.configure(resource.ScannerSpec{Ignore: []resource.ScanIgnore{
			{ID: "ALIAS-CVE-1", Repositories: []string{"team/*"}, Package: "spring", Reason: "unused", Expires: tomorrow},
			{ID: "CVE-1", Repositories: []string{"*"}, Package: "bash", Reason: "another package", Expires: tomorrow},
		}})
		w.settle()
		for _, q := range []api.ScanQuery{everything, {ID: spring.ID}} {
			w.want(q, "other[1] Covered 1 critical", "team/pay[1] Covered 1 ignored")
		}
		w.equal(w.report(one("team/pay:1")).Items[0].Platforms[0].Findings[0].Ignored, "unused")
		w.pass(24 * time.Hour)
		w.want(one("team/pay:1"), pay)
	})
}

func TestNamesWithTheSameHashAreToldApart(t *testing.T) {
	scanned(t, func(w *world) {
		w.push("a:1", "plumless")
		w.settle()
		w.want(api.ScanQuery{Package: "buckeroo"}) // the same CRC-32
	})
}

func TestAPackageIsFoundInAnySpelling(t *testing.T) {
	scanned(t, func(w *world) {
		w.push("a:1", "typing_extensions")
		w.settle()
		w.equal(len(w.report(api.ScanQuery{Package: "Typing-Extensions"}).Items), 1)
	})
}

func TestASearchFindsIDsAndPartsOfNames(t *testing.T) {
	scanned(t, func(w *world) {
		w.push("a:1", "org.apache:Log4j-core@2 zlib ?java", "log4j_api")
		w.push("b:1", "zlib")
		var many strings.Builder
		for n := range 30 {
			fmt.Fprint(&many, " many", n)
		}
		w.push("c:1", many.String())
		w.settle()
		r := w.report(api.ScanQuery{Search: " LOG4J- "})
		w.equal([]any{r.Searched, len(r.Items), len(r.Items[0].Matches), r.Images.Unassessed}, "[package 1 2 1]")
		i := w.report(api.ScanQuery{Search: "many"}).Items[0]
		w.equal([]any{len(i.Matches), i.MoreMatches}, "[25 true]")
		w.want(api.ScanQuery{Search: "alias-cve-1"}, pay)
		w.want(api.ScanQuery{Search: "cve-404"}, "unknown ID")
		w.want(api.ScanQuery{Search: "nothing"})
		w.want(api.ScanQuery{Search: "2021-44228"}, "unknown ID")
		for text, want := range map[string]int{"log4j-core-2.14.1.jar": 1, "Apache Log4j2": 1, "apache log4j1": 0} {
			w.equal(len(w.report(api.ScanQuery{Search: text}).Items), want)
		}
		for _, q := range []api.ScanQuery{{Search: " "}, {Search: "zlib,log4j"}, {Search: "zlib", ID: spring.ID}} {
			_, err := w.service.Scan(w.Context(), admin, q)
			w.equal(errors.Is(err, api.ErrInvalid), true)
		}
	})
}

func TestImagesInUseAreListedFirst(t *testing.T) {
	scanned(t, func(w *world) {
		w.cfg.InCluster = func(context.Context) (u meta.InUse, stale, err error) { return repository("z"), nil, nil }
		w.restart()
		w.push("a:1", "spring")
		w.push("z:1", "spring")
		w.settle()
		for _, q := range []api.ScanQuery{everything, {Search: spring.ID}} {
			w.want(q, "z[1] Covered 1 critical", "a[1] Covered 1 critical", pay)
		}
	})
}

func TestUnknownUseAndStaleMetadataAreNotGood(t *testing.T) {
	scanned(t, func(w *world) {
		w.cfg.InCluster = func(context.Context) (u meta.InUse, stale, err error) {
			return repository("other"), errors.New("the API server is unreachable"), nil
		}
		w.restart()
		w.equal(w.report(everything).Items[0].Use.Cluster, "unknown")
		w.cfg.Confirm = func(context.Context) (bool, error) { return true, nil }
		w.restart()
		_, err := w.service.Scan(w.Context(), admin, one("team/pay:1"))
		w.equal(errors.Is(err, meta.ErrUnavailable), true)
	})
}

func TestTheOldestMemberScansAfterTheNamedNodeHasLeft(t *testing.T) {
	scanned(t, func(w *world) {
		join := func(server, name string, role meta.NodeRole) {
			_, err := w.store.PutNode(w.Context(), meta.Node{
				Server: server, Name: name, Address: server + ".test:5000", Role: role,
			}, "")
			w.must(err)
		}
		join("a", "a", meta.RoleFull)
		join("named", "named", meta.RoleFull)
		join("witness", "witness", meta.RoleWitness)
		join("0", "0", meta.RoleFull)
		w.spec.Store(&resource.ScannerSpec{Database: "db:2", Node: "named"})
		w.service.ObjectsChanged()
		w.settle()
		w.equal(w.files("*"), "[]")

		w.must(w.store.SetNodeState(w.Context(), meta.FirstNode+1, meta.NodeGone, ""))
		s := w.service.Status(w.Context())
		w.equal([]any{s.Node, s.Replaces, s.Error, s.Images.Pending}, []any{"a", "named", "", 1})
		w.settle()
		w.wantJobs("unpack, match, read bash, read spring, match")

		join("new-disk", "named", meta.RoleFull)
		w.settle()
		w.equal(w.files("*"), "[]")
	})
}

func TestOtherNodesForwardQueries(t *testing.T) {
	scanned(t, func(w *world) {
		for _, name := range []string{"a", "b"} {
			_, err := w.store.PutNode(w.Context(), meta.Node{
				Server: name, Name: name, Address: name + ".test:5000", Role: meta.RoleFull,
			}, "")
			w.must(err)
		}
		w.push("hidden/a:1", "spring")
		w.settle()
		var down error
		cfg := w.cfg
		cfg.Node, cfg.Dir = "b", w.TempDir()
		cfg.Forward = func(ctx context.Context, _ meta.Node, question []byte) ([]byte, error) {
			a, err := w.service.AnswerNode(ctx, question)
			text, _ := json.Marshal(a)
			return text, errors.Join(err, down)
		}
		other := scans.New(cfg)
		for _, v := range []api.Viewer{admin, member} {
			w.equal(w.seenBy(other, v), w.seenBy(w.service, v))
		}
		older := cfg
		older.Forward = func(context.Context, meta.Node, []byte) ([]byte, error) { return []byte("{}"), nil }
		_, err := scans.New(older).Scan(w.Context(), admin, api.ScanQuery{Search: "spring"})
		w.equal(err, api.ErrNoScanSearch)
		down = errors.New("connection refused")
		if s := other.Status(w.Context()); !strings.Contains(s.Error, "scanning node a") {
			w.Errorf("status %+v", s)
		}
		w.spec.Store(&resource.ScannerSpec{Database: "db:2", Node: "b"})
		w.service.ObjectsChanged()
		w.settle()
		w.equal(w.files("*"), "[]")
	})
}
