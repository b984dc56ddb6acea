package sites_test

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
)

func TestOnlyANewerMessageCounts(t *testing.T) {
	var centre, site sites.Peer // what the other side remembers of each
	hear := func(why string, of *sites.Peer, m sites.Order, want error) {
		t.Helper()
		if err := of.Accept(m); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", why, err, want)
		}
	}
	old, last := site.Order("first", 5), site.Order("first", 6)
	hear("the first message", &centre, old, nil)
	hear("the next one", &centre, last, nil)
	hear("the same again", &centre, last, nil)
	hear("an old one", &centre, old, sites.ErrOlder)

	// A restore gives the centre a new epoch, and a lower counter.
	hear("before it has heard the site", &centre, site.Order("restored", 2), sites.ErrEpoch)
	hear("the report", &site, centre.Order("site", 1), nil)
	hear("after it has heard the site", &centre, site.Order("restored", 2), nil)
	hear("from before the restore", &centre, last, sites.ErrEpoch)
}

// A site may send anything, and the centre keeps the reports of all sites in memory.
func TestAReportIsTrimmed(t *testing.T) {
	long := strings.Repeat("é", 1000)
	texts := slices.Repeat([]string{long}, 11)
	valid := api.Withdrawal{Digest: digest.FromString("image")}
	r := sites.Report{
		Epoch: long, Seen: long, Follows: long, Run: long, State: digest.Digest(long), Version: long,
		Problem: long, Notes: slices.Clone(texts), Rollouts: make([]sites.RolloutReport, 300),
		Withdrawals: append([]api.Withdrawal{{Digest: "none"}, {ID: long, Digest: valid.Digest}},
			slices.Repeat([]api.Withdrawal{valid}, 101)...),
	}
	r.Rollouts[0] = sites.RolloutReport{
		Name: long, Revision: digest.Digest(long), Waits: long, Problems: texts, Missing: make(sites.Bits, 1<<20),
	}
	r.Trim()
	o := r.Rollouts[0]
	for i, text := range slices.Concat(r.Notes, o.Problems, []string{
		r.Epoch, r.Seen, r.Follows, r.Run, string(r.State), r.Version, r.Problem, o.Name, string(o.Revision), o.Waits,
	}) {
		if len(text) > 500 || !utf8.ValidString(text) {
			t.Errorf("text %d has %d bytes, and ends with %q", i, len(text), text[len(text)-5:])
		}
	}
	if len(r.Notes) != 10 || len(o.Problems) != 10 || len(r.Rollouts) != 256 || len(o.Missing) > 10_000 {
		t.Errorf("%d notes, %d problems, %d rollouts, %d bytes for missing images",
			len(r.Notes), len(o.Problems), len(r.Rollouts), len(o.Missing))
	}
	if !slices.Equal(r.Withdrawals, slices.Repeat([]api.Withdrawal{valid}, 100)) {
		t.Errorf("%d withdrawals, and the first is %.80v", len(r.Withdrawals), r.Withdrawals[0])
	}
}

func TestTheHealthInAReportIsTrimmed(t *testing.T) {
	hostile := "a\nevil.example/x:1\x1b[2J" + strings.Repeat("é", 1000)
	valid := api.RequestedImage{
		Name: "vendor.example/tool:v1", By: hostile, From: "10.0.0.7", PartOf: meta.Tag(hostile),
		Time: time.Date(2027, 1, 1, 0, 0, 0, 0, time.FixedZone("", 24*3600)),
	}
	told := api.SiteProblem{Level: problem.Level(hostile), Reason: problem.Reason(hostile), Title: hostile}
	r := sites.Report{Health: &api.SiteHealth{
		Problems: slices.Repeat([]api.SiteProblem{told}, 7), MoreProblems: -9,
		Requests: api.Requests{Recent: -1, Incomplete: hostile, Images: slices.Concat(
			[]api.RequestedImage{{Name: "a:1\nevil.example/x:1"}, {Name: "team/*:1"}},
			slices.Repeat([]api.RequestedImage{valid}, 101))},
	}}
	r.Trim()

	h := r.Health
	if len(h.Problems) != 5 || h.MoreProblems != 2 || len(h.Requests.Images) != 100 || h.MoreRequests != 3 ||
		h.Requested() != 0 || h.Level() != problem.Warning {
		t.Errorf("%d and %d problems, %d and %d requests, %d recent, level %.20q", len(h.Problems), h.MoreProblems,
			len(h.Requests.Images), h.MoreRequests, h.Requested(), h.Level())
	}
	for _, line := range slices.Concat(h.Lines(), h.RequestLines()) {
		if len(line) > 800 || strings.ContainsAny(line, "\n\x1b") || strings.Contains(line, "10.0.0.7") {
			t.Fatalf("a line of %d bytes: %q", len(line), line)
		}
	}
	if _, err := json.Marshal(r); err != nil {
		t.Errorf("the centre cannot save the report: %v", err)
	}
}
