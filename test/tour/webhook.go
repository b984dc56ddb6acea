package tour

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
)

// webhookKey is the key in the manual's example.
const webhookKey = "a-long-random-text"

func webhook(w *tour) {
	w.events = &webhookReceiver{}
	certificate := w.certify()
	addresses := "Private"
	if net.ParseIP(w.use.IP).IsLoopback() {
		addresses = "Loopback"
	}
	w.runManual("skerry secret create generic ci-key --from-literal secret=" + webhookKey)
	w.runManual("skerry configmap create ci-ca", "=ca.crt", "="+certificate.CA)
	w.run(w.block("kind: Webhook", "ci.example.com", w.use.Expose(certificate.Serve(w.t, w.events)),
		"spec:", "spec:\n  secretName: ci-key\n  trustedCA: {name: ci-ca}\n  addresses: "+addresses))
	w.await(push(w.dev1, "team/app:announced"))
	w.awaitEvent("dev.skerry.push team/app:announced by dev1")
	w.awaitOutput("accepted the test with status 200", w.manual("skerry webhook test ci"))
	w.awaitEvent("dev.skerry.test")
}

// problems causes a problem, and ends it before its event is due.
func problems(w *tour) {
	w.runManual("skerry webhook create ops", "ops.example.com/hook", w.use.IP+" --secret-name absent")
	w.awaitOutput("WebhookFails - there is no Secret absent", "skerry status")
	w.awaitOutput("NoProblem", "skerry get scanner")
	w.run("skerry delete webhook/ops")
}

// awaitEvent waits for an event with a valid signature, given as a prefix of "TYPE SUBJECT by ACTOR".
func (w *tour) awaitEvent(event string) {
	w.t.Helper()
	w.await(func() error {
		w.events.mu.Lock()
		defer w.events.mu.Unlock()
		return contains(w.events.lines, "signed=true "+event)
	})
}

// A webhookReceiver receives the events of a webhook. It accepts all, so an event with a wrong signature is not sent
// again.
type webhookReceiver struct {
	mu    sync.Mutex // guards lines
	lines string     // one for each event
}

func (wr *webhookReceiver) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var event struct {
		Type, Subject string
		Data          struct{ Actor string }
	}
	mac := hmac.New(sha256.New, []byte(webhookKey))
	body, err := io.ReadAll(io.TeeReader(r.Body, mac))
	if err != nil || json.Unmarshal(body, &event) != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	signed := r.Header.Get("X-Hub-Signature-256") == "sha256="+hex.EncodeToString(mac.Sum(nil))
	wr.mu.Lock()
	defer wr.mu.Unlock()
	wr.lines += fmt.Sprintf("signed=%t %s %s by %s\n", signed, event.Type, event.Subject, event.Data.Actor)
}
