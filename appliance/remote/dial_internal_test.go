package remote

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// Registries that are caches themselves fetch a whole layer before they send its first byte. So does the storage that
// a registry redirects to.
func TestABlobMayTakeLongToBegin(t *testing.T) {
	const blob, manifest = "/v2/team/app/blobs/sha256:0", "/v2/team/app/manifests/v1"
	for _, c := range []struct {
		method, path string
		moved        bool // the answer redirects to a slow location
		takes        time.Duration
		comes        bool
	}{
		{http.MethodGet, blob, false, 9 * time.Minute, true},
		{http.MethodGet, blob, true, 9 * time.Minute, true},
		{http.MethodGet, blob, false, 11 * time.Minute, false},
		{http.MethodHead, blob, false, 20 * time.Second, false},
		{http.MethodGet, manifest, false, 10 * time.Second, true},
		{http.MethodGet, manifest, false, 20 * time.Second, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			network := NewNetwork()
			network.dial = registryThat(c.moved, c.takes)
			over := network.Over(&http.Transport{DisableKeepAlives: true}, "")
			r, err := http.NewRequestWithContext(t.Context(), c.method, "http://registry.test"+c.path, nil)
			if err != nil {
				t.Fatal(err)
			}
			answer, err := (&http.Client{Transport: over}).Do(r)
			if err == nil {
				_ = answer.Body.Close()
			}
			if (err == nil) != c.comes {
				t.Errorf("%s %s, moved %t, after %v: %v", c.method, c.path, c.moved, c.takes, err)
			}
			<-time.After(c.takes) // until the registry is done, too
		})
	}
}

// A recorder is a fake network. It records the dialed addresses, resolves the hosts that it knows, and connects to
// nothing.
type recorder struct {
	network *Network
	hosts   map[string]string // addresses by names
	proxy   func(*http.Request) (*url.URL, error)
	dialled []string
}

func newRecorder(t *testing.T, hosts map[string]string) *recorder {
	t.Helper()
	network := NewNetwork()
	r := &recorder{network: network, hosts: hosts}
	network.dial = r.dial
	return r
}

//nolint:revive // the parameters are in the order of (*net.Dialer).DialContext as a function
func (r *recorder) dial(d *net.Dialer, _ context.Context, network, address string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	if ip, known := r.hosts[host]; known {
		host = ip
	}
	if d.Control != nil {
		if err := d.Control(network, net.JoinHostPort(host, port), nil); err != nil {
			return nil, err
		}
	}
	r.dialled = append(r.dialled, address)
	here, there := net.Pipe()
	return reached{here, &net.TCPAddr{IP: net.ParseIP(host)}}, there.Close()
}

// reached is a connection to an address.
type reached struct {
	net.Conn
	at net.Addr
}

func (r reached) RemoteAddr() net.Addr { return r.at }

func (r *recorder) get(t *testing.T, by, url string) error {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	answer, err := r.network.Over(&http.Transport{DisableKeepAlives: true, Proxy: r.proxy}, by).RoundTrip(request)
	if err == nil {
		_ = answer.Body.Close()
	}
	return err
}

// A registry may redirect to an address of its own network, but not to a less public address.
func TestWhereARegistryMaySendUs(t *testing.T) {
	hosts := map[string]string{
		"public.example": "203.0.113.5", "other.example.net": "203.0.113.6", "inside.example.net": "10.0.0.6",
		"registry.lan": "10.0.0.5", "auth.lan": "192.168.7.7", "far.example.com": "203.0.113.7",
		"near.example.com": "10.0.0.7", "localhost": "127.0.0.1", "cloud.lan": "169.254.169.254",
		"mesh.example.org": "100.64.0.9",
	}
	for _, c := range []struct {
		by, to string
		may    bool
	}{
		{"registry.lan:5000", "https://registry.lan:5001/auth", true},
		{"registry.lan:5000", "https://auth.lan/auth", true},
		{"registry.lan:5000", "https://10.0.0.8/auth", true},
		{"10.0.0.5:5000", "https://10.0.0.5:5001/auth", true},
		{"10.0.0.5:5000", "https://[fd00::5]:5001/auth", true},
		{"mesh.example.org", "https://10.0.0.8/auth", true},
		{"127.0.0.1:5000", "https://127.0.0.1:5001/auth", true},
		{"127.0.0.1:5000", "https://10.0.0.8/auth", true},
		{"public.example", "https://other.example.net/auth", true},
		{"far.example.com", "https://near.example.com/auth", true}, // the host must prove its name with a certificate
		{"public.example", "https://inside.example.net/v2/a/blobs/b", true},
		{"public.example", "https://inside.example.net/auth", false},
		{"public.example", "https://10.0.0.8/auth", false},
		{"public.example", "https://10.0.0.8/v2/a/blobs/b", false},
		{"public.example", "https://localhost/auth", false},
		{"public.example", "https://localhost/v2/a/blobs/b", false},
		{"registry.lan:5000", "https://localhost/auth", false},
		{"registry.lan:5000", "https://cloud.lan/auth", false},
		{"127.0.0.1:5000", "https://169.254.169.254/latest", false},
		{"", "https://cloud.lan/v2/", false},
	} {
		r := newRecorder(t, hosts)
		if c.by != "" {
			_ = r.get(t, "", "https://"+c.by+"/v2/")
		}
		r.dialled = nil
		if err := r.get(t, c.by, c.to); (len(r.dialled) == 1) != c.may {
			t.Errorf("%s sends us to %s: connected to %q (%v)", c.by, c.to, r.dialled, err)
		}
	}
}

func TestNoRegistryIsWhereCloudsGiveLogins(t *testing.T) {
	for _, at := range []string{
		"169.254.169.254", "[::ffff:169.254.169.254]", "[fe80::1]", "[fd00:ec2::254]", "[fd20:ce::254]", "100.100.100.200",
		"168.63.129.16", "2852039166", "0xa9.254.0xa9fe", "169.254.169.254.",
	} {
		for _, by := range []string{"", "127.0.0.1:5000"} {
			r := newRecorder(t, nil)
			r.proxy = http.ProxyURL(&url.URL{Scheme: "http", Host: "proxy.example:3128"}) // the proxy would connect
			err := r.get(t, by, "https://"+at+"/latest")
			if len(r.dialled) > 0 || err == nil || !strings.Contains(err.Error(), "of its cloud") {
				t.Errorf("%s: connected to %q (%v)", at, r.dialled, err)
			}
		}
	}
}

// A name that leads to a private address for a moment does not make a public registry a private one.
func TestARegistryThatWasPublicStaysSo(t *testing.T) {
	r := newRecorder(t, map[string]string{"registry.example.com": "203.0.113.5"})
	_ = r.get(t, "", "https://registry.example.com/v2/")
	r.hosts["registry.example.com"] = "10.0.0.5"
	_ = r.get(t, "", "https://registry.example.com/v2/")
	r.dialled = nil
	if err := r.get(t, "registry.example.com", "https://10.0.0.8/auth"); err == nil || len(r.dialled) > 0 {
		t.Errorf("connected to %q (%v)", r.dialled, err)
	}
}

// Firewalls allow the host names that docker, containerd and podman use.
func TestDockerHubIsAskedWhereFirewallsLetItThrough(t *testing.T) {
	for _, name := range []string{"index.docker.io", "Docker.io", hubServer, "registry.hub.docker.com"} {
		r := newRecorder(t, map[string]string{"registry-1.docker.io": "203.0.113.5"})
		_ = r.get(t, "", "https://"+name+"/v2/")
		if !slices.Equal(r.dialled, []string{"registry-1.docker.io:443"}) {
			t.Errorf("for %s: connected to %q", name, r.dialled)
		}
		if got := Called(name); got != "docker.io" {
			t.Errorf("images of %s are called %s", name, got)
		}
	}
}

// registryThat returns a dialer for a registry that delays its answer by takes. If moved is true, the registry
// redirects at once, and the new location has the delay.
func registryThat(
	moved bool, takes time.Duration,
) func(*net.Dialer, context.Context, string, string) (net.Conn, error) {
	return func(*net.Dialer, context.Context, string, string) (net.Conn, error) {
		here, there := net.Pipe()
		go func() { // ends with the connection
			defer func() { _ = there.Close() }()
			r, err := http.ReadRequest(bufio.NewReader(there))
			if err != nil {
				return
			}
			if moved && r.URL.Path != "/storage" {
				_, _ = io.WriteString(there, "HTTP/1.1 307 Moved\r\nLocation: /storage\r\nContent-Length: 0\r\n\r\n")
				return
			}
			<-time.After(takes)
			_, _ = io.WriteString(there, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
		}()
		return here, nil
	}
}
