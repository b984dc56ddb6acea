package node_test

import (
	"log/slog"
	"net/http"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/test/faketime"
)

func TestARefusalIsLoggedWithItsReason(t *testing.T) {
	faketime.Parallel(t)
	var log logBuffer
	output := config.Output{Audit: slog.New(slog.NewTextHandler(&log, nil))}
	n := start(t, appliance.Config{Data: t.TempDir(), Output: output})
	const image = "/v2/pay/app/manifests/v1"
	secret := n.robot("shop-ci", "system:image-puller on shop")
	n.wantAs(http.StatusUnauthorized, "", http.MethodHead, image, nil)
	n.wantAs(http.StatusUnauthorized, n.token(secret), http.MethodHead, "/v2/shop/app/manifests/v1", nil)
	if strings.Contains(log.String(), "result=denied") {
		t.Errorf("a challenge is logged as a refusal:\n%s", &log)
	}
	wantRecord := func(response string, parts ...string) {
		t.Helper()
		text := log.String()
		for _, part := range parts {
			if last := text[strings.LastIndex(text, "msg=audit"):]; !strings.Contains(last, part) {
				t.Errorf("the record lacks %q: %s", part, last)
			}
		}
		if reason := parts[len(parts)-1]; strings.Contains(response, reason) {
			t.Errorf("the client got the reason: %s", response)
		}
	}
	wantRecord(n.doAs(secret, http.MethodHead, image, nil).body, "act=pull who=token:shop-ci", "pay/app", "no role")
	wantRecord(n.doAs(secret, http.MethodPost, "/v2/shop/app/blobs/uploads/", nil).body, "act=push", "to push")
	wantRecord(n.doAs(secret, http.MethodGet, "/files/pay/iso:1/a", nil).body, "pay/iso", "no role")
	wantRecord(n.doAs(n.token(""), http.MethodGet, image, nil).body, "system:anonymous", "pull secret")
	for _, c := range [][3]string{
		{"admin", "guess", "wrong password"},
		{"ci", secret, "that of the token shop-ci"},
		{secret, "shop-ci", "no user or token"},
	} {
		_, body := n.ask(http.MethodGet, n.url+image, "", func(r *http.Request) { r.SetBasicAuth(c[0], c[1]) })
		wantRecord(body, "act=login", c[2])
	}
	if strings.Contains(strings.ToLower(log.String()), strings.ToLower(secret)) {
		t.Error("the log has the secret of the token")
	}
}
