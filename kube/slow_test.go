package kube_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/test/rounds"
)

const (
	hanging    = time.Hour // as a latency
	longestOK  = 2800 * time.Millisecond
	reviewMax  = 3 * time.Second
	settleTime = time.Minute // for a check that was running when the latency changed, and for the next one
)

// inSlowWorld runs a test in fake time, with a clock that follows it. With image streams, a review takes two calls.
func inSlowWorld(t *testing.T, streams bool, test func(*testing.T, *world)) {
	t.Helper()
	inFakeTime(t, func(t *testing.T, w *world) {
		w.ticking = time.Now()
		if streams {
			w.groups, w.images = []string{"apps", kube.StreamsGroup}, "openshift-apiserver"
		}
		w.run()
		test(t, w)
	})
}

func builder() kube.User { return kube.User{Name: "system:serviceaccount:team:builder"} }

func (w *world) setLatency(d time.Duration) { w.change(func() { w.latency = d }) }

func (w *world) allowPull(u kube.User, repo string, allowed bool) {
	w.change(func() { w.may[u.Name+" get imagestreams.layers.image.openshift.io "+repo] = allowed })
}

// pull asks for the permission to pull, and also returns how long that took.
func (w *world) pull(u kube.User, repo string) (time.Duration, error) {
	began := time.Now()
	err := w.May(w.t.Context(), u, kube.Pull, repo)
	return time.Since(began), err
}

// pulledAnHourAgo gives users a permission for team/app that is an hour old.
func (w *world) pulledAnHourAgo(users ...kube.User) {
	w.t.Helper()
	for _, u := range users {
		w.allowPull(u, "team/app", true)
		if _, err := w.pull(u, "team/app"); err != nil {
			w.t.Fatal(err)
		}
	}
	w.pass(time.Hour)
}

func TestFirstPullsWaitForASlowCluster(t *testing.T) {
	for streams, calls := range map[bool]time.Duration{false: 1, true: 2} {
		for _, latency := range []time.Duration{600 * time.Millisecond, longestOK / calls} {
			inSlowWorld(t, streams, func(t *testing.T, w *world) {
				w.setLatency(latency)
				for n := range 20 { // before, during and after the checks
					token, repo := fmt.Sprint("sha256~", n), fmt.Sprint("team/", n)
					w.change(func() { w.users[token] = "ann" })
					w.allowPull(ann(), repo, true)

					if _, _, err := w.User(t.Context(), token); err != nil {
						t.Fatalf("latency %v, token %d: %v", latency, n, err)
					}
					if took, err := w.pull(ann(), repo); err != nil || took != calls*latency {
						t.Fatalf("latency %v, pull %d: %v after %v, want %d calls", latency, n, err, took, calls)
					}
				}
				if w.Unavailable() {
					t.Errorf("latency %v: %s", latency, w.Status().Error)
				}
			})
		}
	}
}

func TestFirstPushesAndSignInsWaitForASlowCluster(t *testing.T) {
	inSlowWorld(t, true, func(t *testing.T, w *world) {
		w.setLatency(longestOK)
		if err := w.MayBegin(t.Context(), ann(), "team/app"); err != nil {
			t.Errorf("push to an existing stream: %v", err)
		}
		if _, err := w.OAuth(t.Context()); errors.Is(err, kube.ErrUnavailable) {
			t.Errorf("sign-in: %v", err)
		}
	})
}

func TestAnOldPermissionOutlastsASlowOrHangingCluster(t *testing.T) {
	for _, streams := range []bool{false, true} {
		for _, latency := range []time.Duration{600 * time.Millisecond, 2 * time.Second, 4 * time.Second, hanging} {
			// The first check marks the cluster after 1.25 s. A hang is certain only 4 s later.
			for after := 1300 * time.Millisecond; after < 20*time.Second; after += 900 * time.Millisecond {
				inSlowWorld(t, streams, func(t *testing.T, w *world) {
					w.pulledAnHourAgo(builder(), kube.Anonymous())
					w.setLatency(latency)
					w.ReportFailure(errors.New("a call has failed"))
					<-time.After(after)

					for _, u := range []kube.User{builder(), kube.Anonymous()} {
						if took, err := w.pull(u, "team/app"); err != nil || took > 0 {
							t.Errorf("streams %t, latency %v for %v, %s: %v after %v", streams, latency, after, u.Name, err, took)
						}
					}
				})
			}
		}
	}
}

func TestAnOldSecondRightSparesTheWaitForTheFirst(t *testing.T) {
	inSlowWorld(t, false, func(t *testing.T, w *world) {
		w.change(func() { w.may[builder().Name+" get registry.metrics.image.openshift.io /"] = true })
		if err := w.May(t.Context(), builder(), kube.Scrape, ""); err != nil {
			t.Fatal(err)
		}
		w.setLatency(2 * time.Second)
		<-time.After(settleTime)

		began := time.Now()
		if err := w.May(t.Context(), builder(), kube.Scrape, ""); err != nil || time.Since(began) > 0 {
			t.Errorf("%v after %v", err, time.Since(began))
		}
	})
}

func TestSlowAndTooSlowFollowTheLatency(t *testing.T) {
	for latency, want := range map[time.Duration][2]bool{
		0: {false, false}, longestOK: {true, false}, 4 * time.Second: {true, true}, hanging: {false, false},
	} {
		inSlowWorld(t, true, func(t *testing.T, w *world) {
			w.setLatency(latency)
			<-time.After(settleTime)
			if got := [2]bool{w.Slow(), w.TooSlow()}; got != want {
				t.Errorf("latency %v: slow and too slow are %v, want %v", latency, got, want)
			}
		})
	}
}

func TestARevocationReachesASlowCluster(t *testing.T) {
	inSlowWorld(t, true, func(t *testing.T, w *world) {
		w.pulledAnHourAgo(builder())
		w.setLatency(2 * time.Second)
		w.allowPull(builder(), "team/app", false)
		<-time.After(settleTime)

		_, _ = w.pull(builder(), "team/app") // the old permission counts, and the cluster is asked
		<-time.After(reviewMax)
		if _, err := w.pull(builder(), "team/app"); !errors.Is(err, kube.ErrDenied) {
			t.Errorf("%v, want ErrDenied", err)
		}
	})
}

func TestTokensOfServiceAccountsBesideASlowCluster(t *testing.T) {
	const down = `Post "https://10.0.0.1:8443/tokenreviews": context deadline exceeded`
	for name, c := range map[string]struct {
		known   bool // the cluster has accepted the token an hour ago
		latency time.Duration
		wrong   string // why the cluster does not accept it now
		want    error
		took    time.Duration
	}{
		"known":                 {known: true, latency: 2 * time.Second},
		"new, and revoked":      {latency: 2 * time.Second, want: kube.ErrUnknown, took: 2 * time.Second},
		"new, with no answer":   {latency: 4 * time.Second, took: reviewMax},
		"new, with an error":    {latency: 600 * time.Millisecond, wrong: down, took: 600 * time.Millisecond},
		"new, and a late error": {latency: 2 * time.Second, wrong: down, took: 2 * time.Second},
	} {
		inSlowWorld(t, false, func(t *testing.T, w *world) {
			token := w.token(w.key, func(c map[string]any) { c["exp"] = w.now().Add(24 * time.Hour).Unix() })
			if c.known {
				w.change(func() { w.users[token] = "system:serviceaccount:team:ci" })
				if _, _, err := w.User(t.Context(), token); err != nil {
					t.Fatal(err)
				}
			}
			w.pass(time.Hour)
			w.change(func() { w.latency, w.wrong = c.latency, c.wrong })
			<-time.After(settleTime)

			began := time.Now()
			_, _, err := w.User(t.Context(), token)
			if took := time.Since(began); !errors.Is(err, c.want) || took != c.took {
				t.Errorf("%s: %v after %v, want %v after %v", name, err, took, c.want, c.took)
			}
		})
	}
}

func TestAnonymousUsersDoNotWaitForASlowCluster(t *testing.T) {
	inSlowWorld(t, false, func(t *testing.T, w *world) {
		w.setLatency(2 * time.Second)
		for n, want := range []time.Duration{250 * time.Millisecond, 0} { // before and after the first check
			repo := fmt.Sprint("team/", n)
			w.allowPull(kube.Anonymous(), repo, true)
			if took, err := w.pull(kube.Anonymous(), repo); !errors.Is(err, kube.ErrUnavailable) || took != want {
				t.Errorf("%s: %v after %v, want ErrUnavailable after %v", repo, err, took, want)
			}

			<-time.After(10 * time.Second)
			if _, err := w.pull(kube.Anonymous(), repo); err != nil {
				t.Errorf("%s, second attempt: %v", repo, err)
			}
		}
	})
}

func TestOnlySomeCallersWaitLong(t *testing.T) {
	inSlowWorld(t, false, func(t *testing.T, w *world) {
		w.setLatency(longestOK)
		for _, repo := range []string{"team/first", "team/second"} {
			w.allowPull(ann(), repo, true)
			var served atomic.Int32
			var all sync.WaitGroup
			for range kube.WaitingMax + 10 {
				all.Go(func() {
					if _, err := w.pull(ann(), repo); err == nil {
						served.Add(1)
					}
				})
			}

			all.Wait()
			if served.Load() != kube.WaitingMax {
				t.Errorf("%s: %d callers have waited, want %d", repo, served.Load(), kube.WaitingMax)
			}
		}
	})
}

// A pullModel has the rules for pulls while the latency of the API server changes.
type pullModel struct {
	calls   time.Duration // of one review
	latency time.Duration
	since   time.Time // of latency
	// known has the repositories that the cluster has allowed while it was quick. Versions up to 1.9 serve them beside
	// any slow or hanging API server. The test lasts less than a day, so they do not expire.
	known map[string]bool
}

// check returns an error if the result of a pull breaks a rule.
func (m *pullModel) check(repo string, allowed bool, took time.Duration, err error) error {
	settled := time.Since(m.since)-took >= settleTime
	slow := 2*m.latency > time.Second
	answers := settled && m.calls*m.latency <= longestOK
	oldCounts := settled && slow && m.known[repo]
	if err == nil && settled && !slow {
		m.known[repo] = true
	}

	switch {
	case took > reviewMax:
		return errors.New("the pull has waited too long")
	case !allowed && err == nil:
		return errors.New("the pull was never allowed")
	case !allowed && answers && !errors.Is(err, kube.ErrDenied):
		return errors.New("the cluster's denial is lost")
	case allowed && answers && err != nil:
		return errors.New("the cluster answers in time")
	case oldCounts && err != nil:
		return errors.New("the old permission must count")
	case oldCounts && took > 0:
		return errors.New("the old permission must count at once")
	}
	return nil
}

func TestRandomLatenciesAgreeWithAModel(t *testing.T) {
	const ms = time.Millisecond
	latencies := []time.Duration{0, 0, 300 * ms, 600 * ms, 1400 * ms, longestOK, 4000 * ms, hanging}
	pauses := []time.Duration{0, 700 * ms, 10 * time.Second, settleTime, 6 * time.Minute}
	for seed := range rounds.Of(6, 100) {
		r := rand.New(rand.NewPCG(uint64(seed), 0))
		streams := seed%2 == 1
		inSlowWorld(t, streams, func(t *testing.T, w *world) {
			m := pullModel{calls: time.Duration(1 + seed%2), known: map[string]bool{}}
			for step := range 100 {
				if r.IntN(5) == 0 {
					m.latency, m.since = latencies[r.IntN(len(latencies))], time.Now()
					w.setLatency(m.latency)
				}
				<-time.After(pauses[r.IntN(len(pauses))])

				n := r.IntN(12)
				repo, allowed := fmt.Sprint("team/", n), n%4 != 0
				w.allowPull(builder(), repo, allowed)
				took, err := w.pull(builder(), repo)
				if broken := m.check(repo, allowed, took, err); broken != nil {
					t.Fatalf("seed %d, step %d, latency %v: %v after %v, but %v", seed, step, m.latency, err, took, broken)
				}
			}
		})
	}
}

func TestALostCheckDoesNotProlongAnOutage(t *testing.T) {
	// The calls that were sent during the hang are never answered.
	for hang := 500 * time.Millisecond; hang < 16*time.Second; hang += 700 * time.Millisecond {
		inSlowWorld(t, false, func(t *testing.T, w *world) {
			w.pulledAnHourAgo(ann())
			w.allowPull(ann(), "team/app", false)
			w.allowPull(ann(), "team/new", true)
			w.setLatency(hanging)
			w.ReportFailure(errors.New("a call has failed"))
			<-time.After(hang)
			w.setLatency(0)
			<-time.After(3 * time.Second)

			if _, err := w.pull(ann(), "team/app"); !errors.Is(err, kube.ErrDenied) {
				t.Errorf("revoked permission after a hang of %v: %v, want ErrDenied", hang, err)
			}
			for n := range 10 {
				if _, err := w.pull(ann(), "team/new"); err != nil || w.Unavailable() {
					t.Errorf("%d s after a hang of %v: %v, status %q", 3+n, hang, err, w.Status().Error)
				}
				<-time.After(time.Second)
			}
		})
	}
}

func TestTheStatusReportsAClusterThatIsTooSlowForFirstPulls(t *testing.T) {
	for streams, calls := range map[bool]time.Duration{false: 1, true: 2} {
		inSlowWorld(t, streams, func(t *testing.T, w *world) {
			for n, review := range []time.Duration{longestOK, 4 * time.Second, longestOK, 4 * time.Second, 0} {
				repo := fmt.Sprint("team/", n)
				w.allowPull(ann(), repo, true)
				w.setLatency(review / calls)
				<-time.After(settleTime)

				_, err := w.pull(ann(), repo)
				if reported := w.Status().Error; (err != nil) != (reported != "") {
					t.Errorf("streams %t, review of %v: %v, but the status has %q", streams, review, err, reported)
				}
				if w.Unavailable() {
					t.Errorf("streams %t, review of %v: the cluster is no longer asked", streams, review)
				}
			}
		})
	}
}

func TestAFirstPullDuringTheFirstCheck(t *testing.T) {
	for streams, calls := range map[bool]time.Duration{false: 1, true: 2} {
		inFakeTime(t, func(t *testing.T, w *world) {
			w.latency = longestOK / calls
			if streams {
				w.groups, w.images = []string{"apps", kube.StreamsGroup}, "openshift-apiserver"
			}
			w.allowPull(ann(), "team/app", true)
			w.start()
			<-time.After(time.Second)

			if g, err := w.Grant(t.Context(), ann(), kube.Pull, "team/app", ""); err != nil || g.Everywhere == streams {
				t.Errorf("streams %t: %+v, %v", streams, g, err)
			}
		})
	}
}

func TestPeopleWaitForTheReviewOfAnOldPermission(t *testing.T) {
	for _, c := range []struct {
		age, latency, took time.Duration
		want               error
	}{
		{0, 600 * time.Millisecond, 600 * time.Millisecond, kube.ErrDenied},
		{0, 2 * time.Second, time.Second, nil},
		{time.Hour, longestOK, longestOK, kube.ErrDenied},
		{time.Hour, 4 * time.Second, reviewMax, nil},
		{time.Hour, hanging, 0, nil},
	} {
		inSlowWorld(t, false, func(t *testing.T, w *world) {
			w.allowPull(ann(), "team/app", true)
			if _, err := w.pull(ann(), "team/app"); err != nil {
				t.Fatal(err)
			}
			w.allowPull(ann(), "team/app", false)
			w.setLatency(c.latency)
			<-time.After(settleTime)
			w.pass(c.age)

			if took, err := w.pull(ann(), "team/app"); !errors.Is(err, c.want) || took != c.took {
				t.Errorf("age %v, latency %v: %v after %v, want %v after %v", c.age, c.latency, err, took, c.want, c.took)
			}
		})
	}
}
