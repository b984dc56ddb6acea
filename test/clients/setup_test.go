//go:build clients

package clients

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"skerry.dev/skerry/test/skerry"
)

// A pullingMachine has podman and containerd, a vendor's registry, and a Skerry that it does not use yet.
type pullingMachine struct {
	*box
	vendor   *box
	name     string   // of the vendor's image
	flags    []string // of node-config --install
	cache    bool     // Skerry gets an Upstream for the vendor
	sigstore bool     // skopeo pulls in place of Debian's podman, which lacks sigstore
}

const (
	vendorHost        = "vendor.test"
	machineHosts      = "machine/etc/containerd/certs.d/"
	machineContainers = ".config/containers/"
)

// TestSetUpAndRemovalBreakNoPull pulls, sets the machine up, pulls, removes the set-up, and pulls (I20).
func TestSetUpAndRemovalBreakNoPull(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		prepare func(*pullingMachine)
		says    string
		exit    string // of node-config --install, if not 0
		gap     bool   // the vendor denies all pulls while the machine is set up
	}{
		"stock":                {prepare: func(*pullingMachine) {}},
		"own hosts.toml":       {prepare: (*pullingMachine).ownHosts, says: "bypass this registry"},
		"own CA":               {prepare: (*pullingMachine).ownCA},
		"own default":          {prepare: (*pullingMachine).ownDefault},
		"GPG signatures":       {prepare: (*pullingMachine).requireGPG, says: "upstream fails", exit: "exit status 3"},
		"sigstore signatures":  {prepare: (*pullingMachine).requireSigstore},
		"a port, behind a gap": {prepare: (*pullingMachine).loadBundle, gap: true},
		"no fallback":          {prepare: (*pullingMachine).noFallback, says: "stops pushes"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newPullingMachine(t)
			c.prepare(m)
			if m.cache {
				m.skerry("upstream", "create", vendorHost, "--registry", m.vendor.Addr, "--upstream-ca", m.vendor.CA)
			}
			ctr := m.containerd()
			m.pull(ctr)
			before := m.configuration()

			_, said, err := m.try("", m.program(), append([]string{
				"node-config", "--install", "--root", "machine", "--data", m.absolute(m.Options.Data), "--host", m.Addr,
			}, m.flags...)...)
			if (err == nil) != (c.exit == "") || !strings.Contains(fmt.Sprint(err), c.exit) {
				t.Fatalf("node-config: %v\n%s", err, said)
			}
			says(t, said, c.says)
			if c.gap {
				m.vendor.publicPulls("revoke")
			}
			m.pull(ctr)

			m.Stop()
			m.run(m.program(), "node-config", "--remove", "--root", "machine")
			m.vendor.publicPulls("grant")
			m.pull(ctr)
			if after := m.configuration(); after != before {
				t.Errorf("the files are\n%s\nwant\n%s", after, before)
			}
		})
	}
}

func newPullingMachine(t *testing.T) *pullingMachine {
	t.Helper()
	m := &pullingMachine{box: newBox(t), cache: true}
	m.vendor = newBoxWith(t, skerry.Options{Args: []string{"--name", vendorHost, "--name", "127.0.0.1"}})
	proxy := []string{"HTTPS_PROXY=" + tunnelTo(t, m.vendor.Addr), "NO_PROXY=127.0.0.1"}
	m.env, m.vendor.env = append(m.env, proxy...), append(m.vendor.env, proxy...)
	m.name = vendorHost + "/team/app:1"
	m.vendor.skopeoLogin()
	m.vendor.copyIn(image(t, tinyImage), "team/app:1")
	m.vendor.publicPulls("grant")
	m.publicPulls("grant")
	m.write("certs/ca.crt", m.read(m.vendor.CA)) // the system trusts only the vendor
	m.mkdir(machineHosts)
	m.mkdir(machineContainers + "registries.d")
	m.run("ln", "-s", m.path(machineContainers), "machine/etc/containers")
	return m
}

// tunnelTo starts a proxy that leads each host name to one address. containerd would use no TLS for a loopback name.
func tunnelTo(t *testing.T, address string) (url string) {
	t.Helper()
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		server, err := new(net.Dialer).DialContext(r.Context(), "tcp", address)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		defer server.Close()
		client, _, err := http.NewResponseController(w).Hijack()
		if err != nil {
			return
		}
		defer client.Close()
		_, _ = io.WriteString(client, "HTTP/1.1 200 OK\r\n\r\n")
		go func() { _, _ = io.Copy(client, server) }()
		_, _ = io.Copy(server, client)
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL
}

// publicPulls grants or revokes anonymous pulls.
func (b *box) publicPulls(verb string) {
	b.t.Helper()
	b.skerry("role", verb, "system:image-puller", "--group=system:unauthenticated", "--on=*")
}

func (m *pullingMachine) pull(ctr func(...string) string) {
	m.t.Helper()
	ctr("images", "pull", "--snapshotter", "native", "--hosts-dir", m.path(machineHosts), m.name)
	ctr("images", "rm", "--sync", m.name)
	if m.sigstore {
		m.run(sigstoreSkopeo(), "--policy", machineContainers+"policy.json",
			"copy", "docker://"+m.name, "dir:"+m.t.TempDir())
		return
	}
	m.run("podman", "pull", "-q", m.name)
	m.run("podman", "rmi", m.name)
}

// configuration returns the name and the checksum of each file of the machine.
func (m *pullingMachine) configuration() string {
	return m.run("sh", "-c", "find -L machine -type f -exec sha256sum {} + | sort")
}

func (m *pullingMachine) noFallback() { m.flags = []string{"--no-fallback"} }

func (m *pullingMachine) ownHosts() {
	m.write(machineHosts+vendorHost+"/hosts.toml", fmt.Sprintf("[host.%q]\nca = %q\n", "https://"+vendorHost, m.vendor.CA))
}

// ownCA trusts the vendor only in its directories. Skerry lacks the image, so the pulls need the fallback.
func (m *pullingMachine) ownCA() {
	m.write("certs/ca.crt", m.read(m.CA))
	m.write(machineHosts+vendorHost+"/ca.crt", m.read(m.vendor.CA))
	m.write(machineContainers+"certs.d/"+vendorHost+"/ca.crt", m.read(m.vendor.CA))
	m.skopeoLogin()
	m.copyIn(image(m.t, tinyImage), "other/app:1")
	m.cache, m.flags = false, []string{"--upstream", vendorHost}
}

// ownDefault is like ownCA, but containerd reaches the vendor only through a host of its default.
func (m *pullingMachine) ownDefault() {
	m.ownCA()
	m.run("mv", machineHosts+vendorHost, machineHosts+"_default")
	m.write(machineHosts+"_default/hosts.toml", fmt.Sprintf("[host.%q]\nca = 'ca.crt'\n", "https://"+vendorHost))
}

func (m *pullingMachine) loadBundle() {
	m.name = vendorHost + ":8443/team/app:1"
	m.run(m.program(), "bundle", "create", "disk", m.name)
	m.skerry("bundle", "load", "disk")
	m.cache = false
}

func (m *pullingMachine) requireSignatures(requirement, source string) {
	m.write(machineContainers+"registries.d/vendor.yaml", fmt.Sprintf("docker: {%q: {%s}}", vendorHost, source))
	m.write(machineContainers+"policy.json", fmt.Sprintf(`{"default": [{"type": "insecureAcceptAnything"}],
		"transports": {"docker": {%q: [{%s}]}}}`, vendorHost+"/team", requirement))
}

func (m *pullingMachine) requireGPG() {
	m.env = append(m.env, "GNUPGHOME="+m.mkdir("gnupg"))
	defer m.run("gpgconf", "--kill", "gpg-agent")
	m.run("gpg", "--batch", "--passphrase", "", "--quick-generate-key", "release@vendor.test", "rsa2048")
	m.run("gpg", "--output", "vendor.gpg", "--export")
	manifest := image(m.t, tinyImage).manifest
	claim := fmt.Sprintf(`{"critical": {"type": "atomic container signature", "identity": {"docker-reference": %q},
		"image": {"docker-manifest-digest": %q}}, "optional": {}}`, m.name, manifest)
	dir := m.mkdir("lookaside/team/app@sha256=" + manifest.Encoded())
	m.input(claim, "gpg", "--batch", "--output", dir+"/signature-1", "--sign")
	m.requireSignatures(fmt.Sprintf(`"type": "signedBy", "keyType": "GPGKeys", "keyPath": %q`, m.path("vendor.gpg")),
		"lookaside: 'file://"+m.path("lookaside")+"'")
}

func (m *pullingMachine) requireSigstore() {
	v := m.vendor
	v.env = append(v.env, "COSIGN_PASSWORD=")
	v.run("cosign", "generate-key-pair")
	v.input(v.Password, "cosign", "login", vendorHost, "-u", v.User, "--password-stdin")
	v.cosign("sign", "--key", "cosign.key", "--new-bundle-format=false", "--use-signing-config=false",
		"--tlog-upload=false", "--yes", m.name)
	m.requireSignatures(fmt.Sprintf(`"type": "sigstoreSigned", "keyPath": %q,
		"signedIdentity": {"type": "matchRepository"}`, v.path("cosign.pub")), "use-sigstore-attachments: true")
	m.sigstore = true
}
