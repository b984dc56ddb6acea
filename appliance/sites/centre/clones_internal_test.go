package centre

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/sites"
)

func TestAnyNumberOfCopiesIsNoticedButNoRestart(t *testing.T) {
	const every, timeout = 10 * time.Second, 32 * time.Second
	for _, copies := range []int{1, 2, 5, 6, 10, 200} {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(1, uint64(copies)))
			last := new(contact)
			for round := range 30 {
				for _, i := range random.Perm(copies) {
					if copies == 1 {
						i = round // it restarts before each report
					}
					next := &contact{Report: sites.Report{Run: fmt.Sprint(i)}, heard: <-time.After(every / time.Duration(copies))}
					next.followRuns(last, timeout)
					last = next
					if noticed := time.Since(last.twice) < timeout; round > 1 && noticed != (copies > 1) {
						t.Fatalf("%d copies, round %d: noticed: %t", copies, round, noticed)
					}
				}
			}
		})
	}
}

func TestSharedKeysNeedTwoRegistries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.Fingerprint = func() string { return "centre" }
		for page := range pages {
			w.memory.contacts[page] = map[string]*contact{}
		}
		var all []*site
		for _, name := range []string{"a", "b"} {
			all = append(all, &site{name: name})
		}
		for _, step := range []struct {
			what string
			site int
			ca   string
			want string
		}{
			{"one site", 0, "template", "map[]"},
			{"perhaps a new name", 1, "template", "map[]"},
			{"the new name again", 1, "template", "map[]"},
			{"both report", 0, "template", "map[a:true b:true]"},
			{"a rotation", 0, "new", "map[]"},
			{"the image of the centre", 1, "centre", "map[b:true]"},
		} {
			next := &contact{Report: sites.Report{OwnCA: step.ca}, Seen: <-time.After(time.Second)}
			w.memory.recordContact(all[step.site], next)
			if got := fmt.Sprint(w.sharedKeys(all)); got != step.want {
				t.Errorf("%s: got %s, want %s", step.what, got, step.want)
			}
		}
	})
}
