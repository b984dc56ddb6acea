package webhook

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/kube/resource"
)

// A chat gets the messages of a watcher. What was reported passes through JSON, as in a record.
type chat struct {
	t         *testing.T
	watcher   problemWatcher
	unchecked []problem.Problem
	record    []byte
	messages  []string
	events    int // that a program gets
}

func newChat(t *testing.T) *chat {
	t.Helper()
	return &chat{t: t, record: []byte("[]")}
}

func (c *chat) restart() { c.watcher = problemWatcher{} }

func (c *chat) poll(found ...problem.Problem) {
	c.watcher.list = func(context.Context) (_, _ []problem.Problem) { return found, c.unchecked }
	s, ok := c.watcher.poll(c.t.Context())
	if !ok {
		return
	}

	var reported []reportedProblem
	err := json.Unmarshal(c.record, &reported)
	if err != nil {
		c.t.Fatal(err)
	}
	changes, after := s.changes(reported, func(reportedProblem) bool { return false })
	if c.record, err = json.Marshal(after); err != nil {
		c.t.Fatal(err)
	}

	for _, change := range changes {
		e := event{Kind: resource.ProblemEvent, Change: &change}
		c.messages = append(c.messages, e.slackMessage("r").Text)
		if e.existsIn(resource.GitHub) {
			c.events++
		}
	}
}

// settle polls until a state has lasted long enough.
func (c *chat) settle(found ...problem.Problem) *chat {
	for range 2 * healthLooks {
		c.poll(found...)
	}
	return c
}

// gets checks that there is one new message for each text.
func (c *chat) gets(texts ...string) {
	c.t.Helper()
	if len(c.messages) != len(texts) {
		c.t.Fatalf("got %q, want %q", c.messages, texts)
	}
	for i, text := range texts {
		if !strings.Contains(c.messages[i], text) {
			c.t.Fatalf("got %q, want %q", c.messages, texts)
		}
	}
	c.messages = nil
}

func high(names ...string) problem.Problem { return problem.QuotaHigh.New("x").Affecting(names...) }

// The model: a chat hears of a name when it appears in a known state, and was not in the last known state.
func TestAChatHearsOfEachFurtherNameOnce(t *testing.T) {
	c, r := newChat(t), rand.New(rand.NewPCG(2, 0))
	known := map[string]bool{"always": true}
	c.settle(high("always")).gets("Affected: `always`")
	for step := range 1000 {
		switch r.IntN(5) {
		case 0:
			c.restart()
		case 1:
			c.poll(high("always", "short"))
		case 2:
			c.settle(problem.StateUnknown.New("x"), high("always")).gets("unknown")
			c.settle(high(setOf(known)...)).gets("Resolved")
			c.events -= 2
		}

		var added []string
		for _, name := range []string{"a", "b", "c"} {
			now := r.IntN(2) == 0
			if now && !known[name] {
				added = append(added, name)
			}
			known[name] = now
		}
		c.settle(high(setOf(known)...).Titled(fmt.Sprint(step)))
		if len(added) > 0 {
			c.gets("Now also affected: `" + strings.Join(added, ", ") + "`")
		}
		c.gets()
	}
	if c.events != 1 {
		t.Errorf("a program got %d events, want only the beginning", c.events)
	}
}

func setOf(present map[string]bool) (names []string) {
	for name, is := range present {
		if is {
			names = append(names, name)
		}
	}
	return names
}

func TestAdditionsShareAMessageButDoNotWaitForever(t *testing.T) {
	c, p := newChat(t), high("first")
	c.settle(p).gets("first")
	for n := range 100 {
		if p = p.Affecting(fmt.Sprintf("team-%03d", n)); n%10 == 0 {
			c.poll(p)
		}
	}
	c.settle(p).gets("team-019 and 80 more")

	for n := range 2 * gatherPolls {
		p = p.Affecting(fmt.Sprint("late-", n))
		c.poll(p)
	}
	c.gets("late-0")
}

func TestManyNamesFitIntoTheRecord(t *testing.T) {
	c, names := newChat(t), make([]string, 5000)
	for n := range names {
		names[n] = fmt.Sprintf("%0100d", n)
	}
	c.settle(high(names...)).gets("4998 more")
	if len(c.record) > 2*namesBytesMax {
		t.Errorf("the record has %d bytes", len(c.record))
	}
}

func TestARecordWithoutNamesAdoptsThemSilently(t *testing.T) {
	c := newChat(t)
	c.record = []byte(`[{"level":"warning","reason":"QuotaHigh"},{"reason":"UpstreamFails","object":"upstream/a"}]`)
	c.settle(high("a", "b")).gets("No repair seen")
	c.settle(high("a", "b", "c")).gets("Now also affected: `c`")
}

func TestAChatHearsOfAWarningThatBecomesCritical(t *testing.T) {
	c, p := newChat(t), problem.DiskFailed.New("x").AffectingNodes("a")
	c.settle(p.On("a")).gets("Warning")
	c.settle(p).gets("Critical")
	c.settle(p.On("a")).settle(p).gets()
}

func TestAProblemThatGetsWorseIsNotResolved(t *testing.T) {
	c, usedUp := newChat(t), problem.QuotaUsedUp.New("x").Affecting("a")
	c.settle(high("a")).settle(usedUp).gets("80%", "Worse in", "used up")
	c.settle(usedUp, high("b")).settle(usedUp).gets("80%", "Resolved")
	if c.events != 5 {
		t.Errorf("a program got %d events, want each beginning and end", c.events)
	}

	c = newChat(t)
	few, lost := problem.CopiesMissing.New("x"), problem.BlobsLost.New("x")
	c.settle(few).settle(lost).gets("too few", "Worse in", "no node")
	c.settle(few, lost).settle(lost).gets("too few", "Resolved")
}

func TestAProblemThatCannotBeSeenIsNotResolved(t *testing.T) {
	c, failed := newChat(t), problem.SitesFailed.New("x")
	c.settle(failed.Affecting("ship")).gets("ship")
	c.unchecked = []problem.Problem{failed.Affecting("ship", "mine")}
	c.settle().gets()
	c.unchecked = []problem.Problem{failed.Affecting("mine")}
	c.settle().gets("Resolved")

	c.settle(problem.DiskPressure.New("x").AffectingNodes("leader")).gets("nearly full")
	c.restart()
	c.settle(problem.NodesAway.New("x").AffectingNodes("leader")).gets("unreachable")
	c.settle().gets("Resolved", "Resolved")

	bucket := problem.BucketWritesFail.New("x")
	c.settle(bucket).settle().settle(bucket).gets("Critical", "Resolved", "Critical")
	c.restart()
	c.settle().gets("No repair seen")

	token := problem.TokenExpiring.New("x")
	c.settle(token.About("token/b")).gets("Warning")
	c.settle(problem.Limited([]problem.Problem{token.About("token/a"), token.About("token/b")}, 1, "")...).
		gets("Warning", "1 more")
}

func TestAnOutageIsNotResolvedWhileANodeIsAway(t *testing.T) {
	for _, reason := range []problem.Reason{problem.UpstreamFails, problem.UpstreamRefusesLogin} {
		c := newChat(t)
		c.settle(reason.New("x").About("upstream/a")).gets("Warning")
		c.settle(problem.NodesAway.New("x").AffectingNodes("b")).gets("unreachable")
		c.settle().gets("Resolved", "Resolved")
	}
}

func TestOnlyALastingRateLimitIsAProblem(t *testing.T) {
	now, limited := time.Now(), &statusError{code: http.StatusTooManyRequests, pause: 30 * time.Second}
	var none deliveryState
	first := none.withFailure(limited, "u", now)
	if first.shownProblem() != "" || first.withFailure(limited, "u", now.Add(limited.pause)).shownProblem() != "" {
		t.Error("a short rate limit is a problem")
	}

	for name, s := range map[string]deliveryState{
		"lasting":         first.withFailure(limited, "u", now.Add(2*throttledMax)),
		"long pause":      none.withFailure(&statusError{code: limited.code, pause: time.Hour}, "u", now),
		"after a failure": none.withFailure(errURL, "u", now).withFailure(limited, "u", now),
	} {
		if s.shownProblem() == "" {
			t.Errorf("%s: no problem", name)
		}
	}

	q := queue{state: first}
	q.markReached(resource.Webhook{})
	if q.state.withFailure(limited, "u", now.Add(time.Hour)).shownProblem() != "" {
		t.Error("a rate limit is a problem although events arrive")
	}
}
