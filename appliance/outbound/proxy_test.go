package outbound_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/outbound"
)

func setProxy(t *testing.T, value string) {
	t.Helper()
	for _, name := range []string{"https_proxy", "HTTP_PROXY", "http_proxy", "NO_PROXY", "no_proxy"} {
		t.Setenv(name, "")
	}
	t.Setenv("HTTPS_PROXY", value)
}

func TestAProxyIsShownWithoutItsPassword(t *testing.T) {
	for value, want := range map[string]string{
		"p.test:3128":                          "http://p.test:3128",
		"svc:wxyz@p.test:3128":                 "http://p.test:3128",
		"http://PLANT%5Csvc:a%23wxyz@p.test/":  "http://p.test",
		"socks5://svc:abc@wxyz@[fd00::1]:1080": "socks5://[fd00::1]:1080",
		"http://svc:100%wxyz@p.test":           "",
		"http://svc:abc#wxyz@p.test":           "",
		"http://svc:123#wxyz@p.test":           "",
		"http://svc:123?wxyz@p.test":           "",
		"http://svc:abc@wxyz/1@p.test":         "",
		`http://PLANT\svc:wxyz@p.test`:         "",
		`"http://p.test:3128"`:                 "",
		"http://p.test:3128\r":                 "",
		"http:/p.test:3128":                    "",
		"http://p.test:312800":                 "",
	} {
		setProxy(t, value)
		all, warnings := outbound.Proxies(), fmt.Sprint(outbound.ProxyWarnings())
		if len(all) != 1 || all[0].Address != want {
			t.Errorf("%q: got %v, want %q", value, all, want)
		}
		if strings.Contains(warnings, "HTTPS_PROXY") != (want == "") || strings.Contains(warnings, "wxyz") {
			t.Errorf("%q: got the warnings %s", value, warnings)
		}
	}
}

// No other test of this package may call http.ProxyFromEnvironment.
func TestLibrariesNeverSeeAnInvalidProxy(t *testing.T) {
	setProxy(t, "http://svc:abc@wxyz/1@p.test")
	t.Setenv("https_proxy", "http://second.test")
	outbound.ConfigureProcess()
	proxy, err := http.ProxyFromEnvironment(httptest.NewRequest(http.MethodGet, "https://r.test", nil))
	if fmt.Sprint(proxy) != "http://second.test" {
		t.Errorf("got the proxy %v, %v", proxy, err)
	}
	gone := httptest.NewServer(nil)
	gone.Close()
	if err := get(t, http.DefaultTransport, gone.URL); !strings.Contains(fmt.Sprint(err), "HTTPS_PROXY is not a valid") {
		t.Errorf("a failed connection does not name the variable: %v", err)
	}
}

func TestTheFaultOfAProxyNamesTheProxy(t *testing.T) {
	for _, c := range []struct {
		scheme string
		status int // 0 if the proxy is down
		want   string
	}{
		{"http", http.StatusProxyAuthRequired, "check the user and the password"},
		{"http", http.StatusForbidden, "403 Forbidden for r.test:443"},
		{"https", http.StatusOK, "begin its URL with http://"},
		{"http", 0, "connection refused"},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(c.status)
		}))
		t.Cleanup(server.Close)
		if c.status == 0 {
			server.Close()
		}
		proxy := &url.URL{Scheme: c.scheme, User: url.UserPassword("svc", "wxyz"), Host: server.Listener.Addr().String()}
		setProxy(t, proxy.String())
		transport := &http.Transport{Proxy: http.ProxyURL(proxy)}
		outbound.Configure(transport)
		got := fmt.Sprint(get(t, transport, "https://r.test"))
		if !strings.Contains(got, c.want) || !strings.Contains(got, "://"+proxy.Host+" of HTTPS_PROXY") {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
