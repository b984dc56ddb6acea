//go:build clients

package clients

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"oras.land/oras-go/v2"
	"oras.land/oras-go/v2/registry/remote"
	"oras.land/oras-go/v2/registry/remote/auth"
	"oras.land/oras-go/v2/registry/remote/credentials"

	"skerry.dev/skerry/test/peers"
	"skerry.dev/skerry/test/skerry"
)

// farHost is an address that no machine has. Docker takes any certificate of a registry at 127.0.0.1, and verifies that
// of a registry at this address, which it reaches through a proxy.
const farHost = "192.0.2.1"

// A dockerSite is a Docker daemon and registries of several kinds.
type dockerSite struct {
	*box
	issuer  *peers.Issuer
	plain   *skerry.Server
	proxy   *url.URL // to the registry of the box
	farAddr string   // of the registry of the box, through the proxy
}

func newDockerSite(t *testing.T) *dockerSite {
	t.Helper()
	s := &dockerSite{box: newBox(t), issuer: peers.NewIssuer(t, peers.Certify(t, t.TempDir()))}
	s.Options.Args = []string{"--name", farHost}
	s.Restart()
	s.proxy = proxyTo(t, s.Addr)
	_, port, err := net.SplitHostPort(s.Addr)
	if err != nil {
		t.Fatal(err)
	}
	s.farAddr = net.JoinHostPort(farHost, port)
	s.env = append(s.env, "HTTPS_PROXY="+s.proxy.String()) // is not used for 127.0.0.1
	s.plain = skerry.Start(t, skerry.Options{Plain: true, Args: []string{
		"--oidc-issuer", s.issuer.URL(), "--oidc-audience", "skerry", "--oidc-ca", s.issuer.CA,
		"--oidc-groups-claim", "groups",
	}})
	s.write("etc/certs.d/"+s.farAddr+"/ca.crt", s.read(s.CA))
	s.dockerd("etc")
	s.run("skopeo", "copy", "oci:"+image(t, tinyImage).dir+":latest", "docker-archive:"+s.path("app.tar")+":app:1")
	s.run("docker", "load", "-i", s.path("app.tar"))
	return s
}

// proxyTo starts a proxy that connects all clients to one address.
func proxyTo(t *testing.T, addr string) *url.URL {
	t.Helper()
	p := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		near, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		defer near.Close()
		far, err := net.Dial("tcp", addr)
		if err != nil {
			return // the registry is gone
		}
		defer far.Close()
		_, _ = io.WriteString(near, "HTTP/1.1 200 OK\r\n\r\n")
		go func() { // ends with either connection
			_, _ = io.Copy(far, near)
			_ = far.Close()
		}()
		_, _ = io.Copy(near, far)
	}))
	t.Cleanup(p.Close)
	u, err := url.Parse(p.URL)
	if err != nil {
		t.Fatal(err)
	}
	return u
}

// TestDocker logs in with docker, pushes, pulls, and has the other clients use the login that docker stored.
func TestDocker(t *testing.T) {
	t.Parallel()
	s := newDockerSite(t)
	on := func(data string, args ...string) string {
		return s.run(s.program(), append(args, "--data", s.absolute(data))...)
	}
	robot := on(s.plain.Options.Data, "token", "create", "ci", "--role", "system:image-pusher", "--on", "team")
	on(s.plain.Options.Data, "role", "grant", "registry-editor", "--group", "devs", "--on", "team")
	ann := map[string]any{"aud": "skerry", "sub": "ann", "groups": []string{"devs"}}
	accounts := []account{
		{"plain HTTP", s.plain.Addr, s.plain.User, s.plain.Password, nil},
		{"robot", s.plain.Addr, "ci", robot, nil},
		{"OIDC", s.plain.Addr, "ann", s.issuer.Token(t, ann), nil},
		{"certificate not verified", s.Addr, s.User, s.Password, s.proxy},
		{"own CA", s.farAddr, s.User, s.Password, s.proxy},
	}
	for _, public := range []bool{false, true} {
		if public {
			for _, data := range []string{s.Options.Data, s.plain.Options.Data} {
				on(data, "role", "grant", "system:image-puller", "--group", "system:unauthenticated", "--on", "public")
			}
		}
		for _, a := range accounts {
			t.Run(fmt.Sprintf("%s, something public: %t", a.name, public), func(t *testing.T) { s.in(t).useDocker(a) })
		}
	}
	for name, p := range proxies() {
		t.Run("behind "+name, func(t *testing.T) {
			b := s.in(t)
			addr := b.proxy(p, s.plain.Addr)[0]
			b.answers(addr)
			b.useDocker(account{name, addr, s.plain.User, s.plain.Password, &url.URL{}})
		})
	}
	t.Run("behind terse proxies", func(t *testing.T) {
		terse := *s
		terse.box = s.in(t)
		terse.useTerseProxies()
	})
}

// An account is a login for a registry.
type account struct {
	name, addr, user, password string
	proxy                      *url.URL // to the registry, empty if none is needed; nil if it speaks plain HTTP
}

// useDocker logs in with docker, pushes, pulls, reads with all other clients, and logs out.
func (b *box) useDocker(a account) {
	b.t.Helper()
	ref, config := a.addr+"/team/app:1", b.path("docker", "config.json")
	b.run("docker", "tag", "app:1", ref)
	b.input(a.password, "docker", "login", "-u", a.user, "--password-stdin", a.addr)
	b.run("docker", "push", ref)
	b.run("docker", "rmi", ref)
	b.run("docker", "pull", ref)

	b.run("skopeo", "copy", "--src-tls-verify=false", "--authfile", config, "docker://"+ref, "dir:"+b.t.TempDir())
	b.run("podman", "pull", "-q", "--tls-verify=false", "--authfile", config, ref)
	b.run("crane", "copy", "--insecure", ref, a.addr+"/team/app:2")
	tls := "disabled"
	if a.proxy != nil {
		tls = "insecure"
	}
	b.run("regctl", "registry", "set", a.addr, "--skip-check", "--tls", tls)
	if tags := b.run("regctl", "tag", "ls", a.addr+"/team/app"); tags != "1\n2" {
		b.t.Errorf("regctl sees the tags %q", tags)
	}
	b.orasWithConfig(a, config)

	b.run("docker", "logout", a.addr)
	b.refuse("docker", "pull", ref)
	if words := b.refuse("docker", "push", ref); !strings.Contains(words, "run docker login "+a.addr) ||
		strings.Contains(words, "Retrying") {
		b.t.Errorf("docker push without a login must stop at once, with the way to log in:\n%s", words)
	}
}

// orasWithConfig has oras-go find an image with a login of docker's config.json.
func (b *box) orasWithConfig(a account, config string) {
	b.t.Helper()
	store, err := credentials.NewFileStore(config)
	if err != nil {
		b.t.Fatal(err)
	}
	repo, err := remote.NewRepository(a.addr + "/team/app")
	if err != nil {
		b.t.Fatal(err)
	}
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	defer transport.CloseIdleConnections()
	if repo.PlainHTTP = a.proxy == nil; a.proxy != nil && a.proxy.Host != "" {
		transport.Proxy = http.ProxyURL(a.proxy)
	}
	repo.Client = &auth.Client{Client: &http.Client{Transport: transport}, Credential: credentials.Credential(store)}
	if _, err := oras.Resolve(b.t.Context(), repo, "1", oras.DefaultResolveOptions); err != nil {
		b.t.Error(err)
	}
}
