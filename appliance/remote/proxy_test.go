package remote_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/remote"
)

func TestAProxyWithoutTLSIsNotBlamedOnTheRegistry(t *testing.T) {
	proxy := httptest.NewServer(http.NotFoundHandler())
	defer proxy.Close()
	client := newClientOver(t, func(string, bool, bool) (http.RoundTripper, error) {
		at := &url.URL{Scheme: "https", Host: proxy.Listener.Addr().String()}
		return remote.NewNetwork().Over(&http.Transport{Proxy: http.ProxyURL(at)}, ""), nil
	})
	err := client.Ping(t.Context(), remote.Repository{Name: "r.test"})
	if errors.Is(err, remote.ErrNoTLS) || !strings.Contains(fmt.Sprint(err), "the proxy has no TLS") {
		t.Error(err)
	}
}

func TestThePageOfACaptivePortalIsNoManifest(t *testing.T) {
	for body, contentType := range map[string]string{
		"<p>Log in": "text/html", "Log in": "text/plain", `{"captive":true,"config":{}}`: "application/json",
		"{}": "application/json", "[]": "application/json", "null": "application/json",
	} {
		f := &fake{first: func(*http.Request) answer { return says(http.StatusOK, body, "Content-Type", contentType) }}
		withFake(t, contentType, f, func(t *testing.T, client *remote.Client, r remote.Repository) {
			_, err := client.Resolve(t.Context(), r, "1")
			if remote.Rejected(err) || !strings.Contains(fmt.Sprint(err), "captive portal") {
				t.Error(err)
			}
		})
	}
}
