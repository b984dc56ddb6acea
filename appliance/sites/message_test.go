package sites_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/sites"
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
		Order: sites.Order{Epoch: long, Seen: long, Follows: long}, Run: long, State: digest.Digest(long), Version: long,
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
