package webhook

import (
	"context"
	"fmt"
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
	w := problemWatcher{list: func(context.Context) (_, _ []problem.Problem) { return problem.WebhookFails.If(text), nil }}
	for want, failure := range []string{checkFailed + "refused", "refused"} {
		text = failure
		var seen observedProblems
		for range healthLooks + 1 {
			seen, _ = w.poll(t.Context())
		}
		if got, _ := seen.changes(nil, nil); len(got) != want {
			t.Errorf("%s: got %v, want %d events", failure, got, want)
		}
	}
}

func TestACheckTellsAFailingProxyFromAnUnclearStatus(t *testing.T) {
	const passed, unclear, failed = "<nil>", "the endpoint may be unreachable", "the proxy responded"
	for _, c := range []struct {
		status              int
		header, value, want string
	}{
		{200, "Server", "chat", passed},
		{404, "Server", "chat", passed},
		{501, "Server", "chat", passed},
		{403, "Server", "chat", unclear},
		{503, "Server", "router", unclear},
		{403, "X-Squid-Error", "ERR_ACCESS_DENIED 0", unclear}, // it may deny only the method or the path
		{407, "Server", "proxy", failed},
		{503, "X-Squid-Error", "ERR_CONNECT_FAIL 111", failed},
		{502, "Proxy-Status", "proxy; error=dns_error", failed},
	} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(c.header, c.value)
			http.Error(w, "private page", c.status)
		}))
		r := httptest.NewRequestWithContext(t.Context(), http.MethodOptions, s.URL, nil)
		r.RequestURI = ""
		to := client{over: &http.Transport{}}
		if got := fmt.Sprint(to.askProxy(r)); !strings.HasPrefix(got, c.want) || strings.Contains(got, "private page") {
			t.Errorf("%+v: got %s", c, got)
		}
		to.close()
		s.Close()
	}
}
