package node_test

import (
	"encoding/json"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/test/faketime"
)

// The whole way of a client behind a proxy that calls the registry by another name.
func TestTheTokenServiceIsReachedThroughAProxy(t *testing.T) {
	faketime.Parallel(t)
	audit := filepath.Join(t.TempDir(), "audit")
	n := start(t, appliance.Config{
		Data: t.TempDir(), AuditLog: audit, PublicURLs: []string{"https://registry.example"},
		TrustedProxies: []string{"127.0.0.0/8"},
	})
	challenge := n.wantAs(http.StatusUnauthorized, "", "GET", "/v2/", nil).head.Get("WWW-Authenticate")
	path, ok := strings.CutPrefix(challenge, `Bearer realm="https://registry.example`)
	path, service, _ := strings.Cut(path, `",service="`)
	if !ok || !strings.HasPrefix(path, "/v2/") || !strings.HasPrefix(service, `registry.example"`) {
		t.Fatalf("challenge %s", challenge)
	}
	for _, path := range []string{path, "/token"} {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, n.url+path+"?service=registry.example", nil)
		if err != nil {
			t.Fatal(err)
		}
		req.SetBasicAuth("admin", n.password)
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		var got struct{ Token string }
		err = json.NewDecoder(resp.Body).Decode(&got)
		_ = resp.Body.Close()
		if err != nil || got.Token == "" {
			t.Fatalf("%s: %s, %v", path, resp.Status, err)
		}
		n.wantAs(http.StatusOK, got.Token, "GET", "/v2/", nil)
	}

	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, n.url+"/v2/", nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("X-Forwarded-For", "6.6.6.6, 192.0.2.7")
	req.SetBasicAuth("ann", "wrong")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	_ = resp.Body.Close()
	if all := records(t, audit); len(all) == 0 || !strings.HasPrefix(all[len(all)-1]["from"].(string), "192.0.2.7:") {
		t.Errorf("the client is not named: %v", all)
	}
}

// A token may expire while a client uploads to a node through another one.
func TestNodesThatHoldAnUploadKnowHowItsClientCame(t *testing.T) {
	faketime.Parallel(t)
	all := freeAddresses(t, 4)
	public := all[2:]
	c := startTwo(t, all[:2], func(node int, cfg *appliance.Config) {
		cfg.PeerListen, cfg.Listen, cfg.TLS = cfg.Listen, public[node], config.TLSOff
	})
	ask := func(node int, method, path, password string) *http.Response {
		req, err := http.NewRequestWithContext(t.Context(), method, "http://"+public[node]+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Host = "registry.example" // a proxy that ends TLS, and does not say so
		req.SetBasicAuth("admin", password)
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		_ = resp.Body.Close()
		return resp
	}
	begun := ask(0, http.MethodPost, "/v2/team/app/blobs/uploads/", c.password)
	upload, err := begun.Location()
	if err != nil {
		t.Fatal(begun.Status, err)
	}
	for node := range public {
		challenge := ask(node, http.MethodPatch, upload.RequestURI(), "expired").Header.Get("WWW-Authenticate")
		if !strings.HasPrefix(challenge, `Bearer realm="https://registry.example/`) {
			t.Errorf("node %d: challenge %s", node, challenge)
		}
	}
}

func TestMistakenProxySettingsAreNamed(t *testing.T) {
	faketime.Parallel(t)
	cfg := config.Defaults()
	cfg.PublicURLs, cfg.TrustedProxies = []string{"registry.example"}, []string{"10.0.0.0/99"}
	for i, key := range []string{"public-url", "trusted-proxies"} {
		if found := cfg.Conflicts(); len(found) != 2 || found[i].Keys[0] != key {
			t.Errorf("%v", found)
		}
	}
}
