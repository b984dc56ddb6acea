//go:build clients

package clients

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/skerry"
)

// TestBehindProxies has clients come through each proxy for which packaging/proxies has a
// configuration, in each way that the configuration has.
func TestBehindProxies(t *testing.T) {
	t.Parallel()
	img, err := build(filepath.Join(images, "large"), []source{{"large", 110 << 20, ocispec.MediaTypeImageLayer}})
	if err != nil {
		t.Fatal(err)
	}
	b := newBox(t)
	b.Stop()
	flags := []string{"--trusted-proxies=127.0.0.1"}
	b.Options.Args = append(flags, "--audit-log="+b.path("audit"))
	b.Restart()
	plain := skerry.Start(t, skerry.Options{Plain: true, Args: append(flags, "--audit-log="+b.path("audit-plain"))})

	for name, p := range proxies() {
		t.Run(name, func(t *testing.T) {
			at := b.in(t).proxy(p, plain.Addr)[:p.ways]
			for i, addr := range at {
				password, audit := b.Password, "audit"
				if i == 0 {
					password, audit = plain.Password, "audit-plain"
				}
				b.in(t).answers(addr)
				b.in(t).through(addr, password, audit, img)
			}
		})
	}
}

// A proxy is a program for which packaging/proxies has a configuration.
type proxy struct {
	config  string
	command []string // the path of the configuration follows
	ways    int      // that the configuration has
	// first stands before the configuration. With it the program listens only where the test says, and asks no other
	// host.
	first string
}

func proxies() map[string]proxy {
	return map[string]proxy{
		"nginx":   {config: "nginx.conf", command: nginx(), ways: 3},
		"haproxy": {config: "haproxy.cfg", command: []string{"/usr/sbin/haproxy", "-db", "-f"}, ways: 3},
		"caddy": {
			config: "Caddyfile", command: []string{"caddy", "run", "--adapter", "caddyfile", "--config"}, ways: 2,
			first: "{\n\tadmin off\n\tauto_https disable_redirects\n\tdefault_bind 127.0.0.1\n}\n",
		},
		"traefik": {
			config: "traefik.yaml", command: []string{"traefik", "--configFile"}, ways: 3,
			first: "global: {checkNewVersion: false, sendAnonymousUsage: false}\n",
		},
	}
}

func nginx() []string {
	return []string{"/usr/sbin/nginx", "-g", "daemon off; pid nginx.pid; error_log stderr;", "-p", ".", "-c"}
}

// proxy starts a proxy with a file of packaging/proxies, in which only names, addresses and paths
// are changed. It returns the addresses for clients, one for each way.
func (b *box) proxy(p proxy, plain string) (at []string) {
	b.t.Helper()
	_, port, err := net.SplitHostPort(b.Addr)
	if err != nil {
		b.t.Fatal(err)
	}
	leaf := filepath.Join(b.absolute(b.Options.Data), "tls", "leaf.pem") // with its key
	changes := []string{
		"127.0.0.1:5000", plain, "node1.example:5000", "localhost:" + port, "node1.example", "localhost",
		"/etc/ssl/registry.example.pem", leaf, "/etc/ssl/registry.example.key", leaf,
		"/etc/ssl/skerry/ca.crt", b.absolute(b.CA),
		"load_module modules", "load_module /usr/lib/nginx/modules",
		"/etc/traefik", b.mkdir("proxy"), "Host(`registry.example`)", "Host(`127.0.0.1`)",
	}
	for _, port := range []string{"443", "8443", "9443"} {
		addr := await.FreeAddress(b.t)
		at = append(at, addr)
		changes = append(changes, "listen "+port, "listen "+addr, "bind :"+port, "bind "+addr,
			"registry.example:"+port, "https://"+addr, `":`+port+`"`, addr)
	}
	change := strings.NewReplacer(changes...)
	adapt := func(config, first string) (file string) {
		content := b.read(filepath.Join(skerry.ModuleRoot(b.t), "packaging", "proxies", config))
		return b.write(filepath.Join("proxy", config), first+change.Replace(content))
	}
	if p.config == "traefik.yaml" {
		adapt("traefik-routes.yaml", "")
	}
	b.startProxy(p.command, adapt(p.config, p.first))
	return at
}

// startProxy runs a proxy with a configuration until the test ends.
func (b *box) startProxy(command []string, file string) {
	b.t.Helper()
	ctx, cancel := context.WithCancel(context.WithoutCancel(b.t.Context()))
	cmd := exec.CommandContext(ctx, command[0], append(command[1:], file)...)
	cmd.Dir, cmd.Env = filepath.Dir(file), b.env
	cmd.Stdout, cmd.Stderr = b.t.Output(), b.t.Output()
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	if err := cmd.Start(); err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(func() {
		cancel()
		_ = cmd.Wait() // it was told to end
	})
}

// terse has nginx pass requests on in ways that people have, none of which tells the registry all.
const terse = `events {}
http {
  access_log off; client_max_body_size 0; ssl_certificate CERT; ssl_certificate_key CERT;
  server { listen ADDR1 ssl; location /v2/ { PASS; proxy_set_header Host $http_host;
    proxy_set_header X-Forwarded-Proto $scheme; } }
  server { listen ADDR2 ssl; location / { PASS; proxy_set_header Host $http_host; } }
  server { listen ADDR3 ssl; location / { PASS; proxy_set_header Host $host; proxy_set_header X-Forwarded-Proto $scheme;
    proxy_set_header X-Forwarded-Host $http_host; } }
  server { listen ADDR4 ssl; location / { PASS; proxy_set_header Host $http_host;
    proxy_set_header X-Forwarded-Proto "https,http"; } }
  server { listen ADDR5 ssl; location / { PASS; } }
}`

// useTerseProxies has docker come through each server of terse. The last one needs public-url.
func (s *dockerSite) useTerseProxies() {
	s.t.Helper()
	names := []string{"/v2/ alone", "no scheme", "port lost", "two proxies", "other host"}
	leaf := filepath.Join(s.absolute(s.Options.Data), "tls", "leaf.pem")
	changes := []string{"CERT", leaf, "PASS", "proxy_pass http://" + s.plain.Addr}
	var at []string
	for i := range names {
		at = append(at, await.FreeAddress(s.t))
		changes = append(changes, fmt.Sprint("ADDR", i+1), at[i])
	}
	s.startProxy(nginx(), s.write("terse/nginx.conf", strings.NewReplacer(changes...).Replace(terse)))
	login := func(addr string) (string, error) {
		_, stderr, err := s.try(s.plain.Password, "docker", "login", "-u", s.plain.User, "--password-stdin", addr)
		return stderr, err
	}
	for i, addr := range at {
		s.answers(addr)
		if names[i] == "other host" {
			if _, err := login(addr); err == nil {
				s.t.Errorf("%s: docker logs in without public-url", names[i])
			}
			status := s.run(s.program(), "status", "--data", s.absolute(s.plain.Options.Data))
			if !strings.Contains(status, "set public-url") {
				s.t.Errorf("%s: the status does not say what to set:\n%s", names[i], status)
			}
			s.plain.Stop()
			s.plain.Options.Args = append(s.plain.Options.Args, "--public-url", "https://"+addr)
			s.plain.Restart()
		}
		if words, err := login(addr); err != nil {
			s.t.Errorf("%s: %v\n%s", names[i], err, words)
			continue
		}
		ref := addr + "/terse/app:1"
		s.run("docker", "tag", "app:1", ref)
		s.run("docker", "push", ref)
		s.run("docker", "pull", ref)
	}
}

// through pushes and pulls by addr, and has a client of another address fail there.
func (b *box) through(addr, password, audit string, img layout) {
	b.t.Helper()
	b.refuse("skopeo", "login", "--cert-dir", b.certs(), "-u", b.User, "-p", "wrong", addr)
	b.input(password, "skopeo", "login", "--cert-dir", b.certs(), "-u", b.User, "--password-stdin", addr)
	ref := "docker://" + addr + "/behind/large:1"
	b.run("skopeo", "copy", "--preserve-digests", "--dest-cert-dir", b.certs(), "oci:"+img.dir+":latest", ref)
	out := b.mkdir(strings.ReplaceAll(addr, ":", "-"))
	b.run("skopeo", "copy", "--preserve-digests", "--src-cert-dir", b.certs(), ref, "oci:"+out+":latest")
	checkLayout(b.t, out, img)
	if err := os.RemoveAll(out); err != nil {
		b.t.Error(err)
	}

	const client = "127.0.0.7"
	c := b.Client()
	defer c.CloseIdleConnections() // Traefik waits for them when it ends
	c.Transport.(*http.Transport).DialContext = (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(client)}}).DialContext
	who := "nobody-at-" + addr
	req, err := http.NewRequestWithContext(b.t.Context(), http.MethodGet, "https://"+addr+"/v2/", nil)
	if err != nil {
		b.t.Fatal(err)
	}
	req.SetBasicAuth(strings.ReplaceAll(who, ":", "-"), "wrong")
	resp, err := c.Do(req)
	if err != nil {
		b.t.Fatal(err)
	}
	_, _ = io.Copy(io.Discard, resp.Body)
	_ = resp.Body.Close()
	if challenge := resp.Header.Get("WWW-Authenticate"); !strings.Contains(challenge, `realm="https://`+addr+`/`) {
		b.t.Errorf("%s: challenge %s", addr, challenge)
	}
	for line := range strings.Lines(b.read(b.path(audit))) {
		if strings.Contains(line, strings.ReplaceAll(who, ":", "-")) {
			if !strings.Contains(line, `"from":"`+client+`:`) {
				b.t.Errorf("%s: the client is not named: %s", addr, line)
			}
			return
		}
	}
	b.t.Errorf("%s: the failed login is not in the audit log", addr)
}

// answers waits until the registry answers at addr. Some proxies listen before they know where to send requests.
func (b *box) answers(addr string) {
	b.t.Helper()
	c := b.Client()
	defer c.CloseIdleConnections()
	await.Within(30*time.Second).Success(b.t, "the registry at "+addr, func() error {
		resp, err := c.Get("https://" + addr + "/v2/")
		if err != nil {
			return err
		}
		_ = resp.Body.Close()
		if resp.StatusCode != http.StatusUnauthorized {
			return errors.New(resp.Status)
		}
		return nil
	})
}
