package webhook

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/api/problem"
)

func TestManySilentEndpointsShareOneWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b waitBudget
		began := time.Now()
		for range 20 {
			limit := b.remaining()
			<-time.After(limit)
			b.spend(limit)
		}
		if took := time.Since(began); took > 3*time.Second {
			t.Errorf("20 checks took %s", took)
		}
		<-time.After(applyPeriod)
		if got := b.remaining(); got != applyWaitMax {
			t.Errorf("a later check may wait %s", got)
		}
	})
}

func TestAFailedCheckIsNoEventButALaterFailedDeliveryIs(t *testing.T) {
	var text string
	w := problemWatcher{list: func(context.Context) []problem.Problem { return problem.WebhookFails.If(text) }}
	for want, failure := range []string{checkFailed + "refused", "refused"} {
		text = failure
		var seen observedProblems
		for range healthLooks + 1 {
			seen, _ = w.poll(t.Context())
		}
		if got := seen.changes(nil); len(got) != want {
			t.Errorf("%s: got %v, want %d events", failure, got, want)
		}
	}
}

func TestACheckReportsOnlyTheStatusOfAFailingProxy(t *testing.T) {
	for status, fails := range map[int]bool{200: false, 404: false, 501: false, 403: true, 407: true, 502: true} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "private page", status)
		}))
		r := httptest.NewRequestWithContext(t.Context(), http.MethodOptions, s.URL, nil)
		r.RequestURI = ""
		c := client{over: &http.Transport{}}
		err := c.askProxy(r)
		if (err != nil) != fails {
			t.Errorf("%d: %v", status, err)
		} else if fails && strings.Contains(err.Error(), "private page") {
			t.Errorf("%d: the error has the body: %v", status, err)
		}
		c.close()
		s.Close()
	}
}
