package node_test

import (
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"
	"unsafe"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/test/faketime"
)

// TestAWrongClockIsNotTheClusters has the second of three nodes an hour off: what it
// makes that has an end is good on the others, and theirs there.
func TestAWrongClockIsNotTheClusters(t *testing.T) {
	t.Parallel()
	for name, ahead := range map[string]time.Duration{"ahead": time.Hour, "behind": -time.Hour} {
		faketime.Run(t, name, func(t *testing.T) {
			right := startMember(t, "n1", 0, appliance.Config{})
			password, err := os.ReadFile(filepath.Join(right.data, "admin-password"))
			if err != nil {
				t.Fatal(err)
			}
			join := func(name string, ahead time.Duration, from *member, clock time.Duration) *member {
				token, err := from.local.Invite(t.Context(), time.Now().Add(clock).Add(10*time.Minute))
				if err != nil {
					t.Fatal(err)
				}
				return startMember(t, name, ahead, appliance.Config{Join: right.url, Token: token})
			}
			third := join("n3", 0, right, 0)
			wrong := join("n2", ahead, right, 0)
			succeeds(t, "its clock is known to be wrong", func() error {
				for _, m := range []*member{right, wrong, third} {
					m.a.Parts().Cluster.PollSoon()
					s, err := m.local.Status(t.Context())
					if err != nil || s.Cluster == nil || len(s.Cluster.Clocks) != 1 ||
						!strings.Contains(s.Cluster.Clocks[0], "n2 (") || !strings.Contains(s.Cluster.Clocks[0], name) {
						return errors.Join(err, errors.New(strings.Join(clocksOf(s), ";")))
					}
				}
				return nil
			})
			_ = join("n4", 0, wrong, ahead) // with an invitation of the one that is wrong

			for _, way := range [][2]*member{{right, wrong}, {wrong, right}} {
				status, b := way[0].do(http.MethodGet, "/token?service=registry.example&scope=registry:catalog:*", nil,
					func(r *http.Request) { r.SetBasicAuth("admin", strings.TrimSpace(string(password))) })
				var got struct{ Token, AccessToken string }
				if err := json.Unmarshal(b, &got); status != http.StatusOK || err != nil {
					t.Fatalf("token: %d %s", status, b)
				}
				status, b = way[1].do(http.MethodGet, "/v2/_catalog", nil,
					func(r *http.Request) { r.Header.Set("Authorization", "Bearer "+cmp.Or(got.Token, got.AccessToken)) })
				if status != http.StatusOK {
					t.Errorf("a token of the one at the other: %d %s", status, b)
				}
			}

			succeeds(t, "a token is made", func() error { // a busy machine may be without a leader for a moment
				if made, err := wrong.local.Tokens(t.Context()); err != nil || len(made) > 0 {
					return err
				}
				_, err := wrong.local.AddToken(t.Context(), "ci", api.TokenRequest{
					Expires: time.Now().Add(ahead).Add(time.Minute),
				})
				return err
			})
			tokens, err := right.local.Tokens(t.Context())
			if err != nil || len(tokens) != 1 || time.Until(tokens[0].Expires).Abs() > 2*time.Minute ||
				time.Since(tokens[0].Created).Abs() > time.Minute {
				t.Errorf("a robot made where the clock is wrong: %+v, %v", tokens, err)
			}
		})
	}
}

func clocksOf(s api.Status) []string {
	if s.Cluster == nil {
		return nil
	}
	return s.Cluster.Clocks
}

// steppedForward returns t after a step of the wall clock. [time.Time.Add] would move the monotonic clock, too.
func steppedForward(t time.Time, seconds uint64) time.Time {
	*(*uint64)(unsafe.Pointer(&t)) += seconds << 30
	return t
}

func TestAStepOfTheClockJustBeforeAStopIsNoDowntime(t *testing.T) {
	t.Parallel() // fake time has no monotonic clock
	var step atomic.Uint64
	cfg := withClock(appliance.Config{Data: t.TempDir()}, func() time.Time {
		return steppedForward(time.Now(), step.Load())
	})
	n := start(t, cfg)
	n.stop()
	n = start(t, cfg) // a first start leaves changes for the stop, and each change records steps
	n.status()
	step.Store(48 * 3600)
	n.stop()
	if s := start(t, cfg).status(); !strings.Contains(s, "The clock has jumped") {
		t.Errorf("the status does not show the step: %s", s)
	}
}
