package node_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

// Two nodes are ashore and one on a ship, which may take in 200 kB a second.
func TestAZoneTakesInNoMoreThanItMay(t *testing.T) {
	faketime.Parallel(t)
	all, client, password := startThree(t, func(i int, c *appliance.Config) {
		if c.Zone = "shore"; i == 2 {
			c.Zone = "Ship"
		}
	})
	at := func(i int) *node {
		return &node{t: t, url: "https://" + all[i].Addr().String(), password: password, over: client}
	}
	known := func(zones int) {
		t.Helper()
		eventuallySlow(t, fmt.Sprintf("the ship knows of %d lines", zones), func() bool {
			s, err := at(2).client().Status(t.Context())
			return err == nil && len(s.Zones) == zones
		})
	}
	at(0).zone("bytesPerSecond: 200k")
	known(1)
	pull := func(i int, repo string, content []byte) time.Duration {
		t.Helper()
		began := time.Now()
		at(i).want(http.StatusOK, http.MethodGet, blobPath(repo, content), "", nil)
		return time.Since(began)
	}

	// Its copy of what is pushed ashore.
	content, began := layer(1, 600_000), time.Now()
	at(0).putImage("org/app", "1", []byte("{}"), content)
	pull(1, "org/app", content) // not over the line, as the count below shows
	if pull(2, "org/app", content); time.Since(began) < 2500*time.Millisecond {
		t.Errorf("600 kB at 200 kB a second took %v", time.Since(began))
	}

	// What lies in another registry. It comes once over the ship's own line, and not as a copy as well.
	far := start(t, appliance.Config{Data: t.TempDir()})
	l := newProxy(t, far)
	at(0).giveLogin(l.host, far.password)
	for seed := range byte(2) {
		content, repo := layer(10+seed, 400_000), meta.RepoName(fmt.Sprint("team/app", seed))
		d := far.putImage("org/app", "1", []byte("{}"), content)
		if err := importImage(t, all[2], repo, "live", l.host+"/org/app", d); err != nil {
			t.Fatal(err)
		}
		if fetchesThroughPeer(t, all[2], repo) {
			t.Errorf("the ship has others fetch for %s", repo)
		}
		if took := pull(2, string(repo), content); took < 1500*time.Millisecond {
			t.Errorf("400 kB of another registry at 200 kB a second took %v", took)
		}
	}

	// What a client ashore uploads to the ship.
	content = layer(3, 400_000)
	session := at(2).session()
	began = time.Now()
	at(0).want(http.StatusCreated, http.MethodPut, session+"?digest="+digest.FromBytes(content).String(), "", content)
	if took := time.Since(began); took < 1500*time.Millisecond {
		t.Errorf("an upload of 400 kB at 200 kB a second took %v", took)
	}

	came := int64(600_000 + 3*400_000)
	if s, err := at(2).client().Status(t.Context()); err != nil || len(s.Zones) != 1 ||
		s.Zones[0].Used < came || s.Zones[0].Used > came+100_000 {
		t.Errorf("%d bytes came into the zone: %+v (%v)", came, s.Zones, err)
	}

	at(0).zone("monthlyBytes: 1M")
	eventuallySlow(t, "the budget is a problem", func() bool { return strings.Contains(at(2).status(), "ZoneBudgetLow") })

	at(0).zone("bytesPerSecond: 10k") // with this rate the next layer would take five minutes
	if err := at(0).client().DeleteObject(t.Context(), api.ObjectName{Kind: "Zone", Name: "ship"}); err != nil {
		t.Fatal(err)
	}
	known(0)
	content, began = layer(2, 3_000_000), time.Now()
	at(0).putImage("org/app", "2", []byte("{}"), content)
	if pull(2, "org/app", content); time.Since(began) > 2*time.Minute {
		t.Errorf("without a bound it took %v", time.Since(began))
	}
}
