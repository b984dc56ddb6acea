package node_test

import (
	cryptotls "crypto/tls"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/test/faketime"
	"skerry.dev/skerry/tls/tlstest"
)

// routeSecret is a Secret with a certificate for a host.
func routeSecret(t *testing.T, name, host string) string {
	t.Helper()
	template := tlstest.Template("", host)
	template.NotAfter = time.Now().Add(time.Hour)
	pair := tlstest.SelfSigned(t, template)
	doc, err := json.Marshal(map[string]any{
		"apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/tls", "metadata": map[string]string{"name": name},
		"data": map[string][]byte{"tls.crt": pair.CertPEM, "tls.key": pair.KeyPEM},
	})
	if err != nil {
		t.Fatal(err)
	}
	return string(doc)
}

// shown is the first name of the certificate that a client gets who asks for host.
func (n *node) shown(host string) string {
	n.t.Helper()
	raw, err := faketime.Dial(n.t.Context(), "tcp", n.a.Addr().String())
	n.noError(err)
	conn := cryptotls.Client(raw, &cryptotls.Config{
		ServerName: host, InsecureSkipVerify: true, //nolint:gosec // which one is shown is the question
	})
	n.noError(conn.Handshake())
	defer func() { _ = conn.Close() }()
	return strings.Join(conn.ConnectionState().PeerCertificates[0].DNSNames, " ")
}

// A route is served with its own certificate from the moment its Secret is
// there, also after a restart, until it is taken away; a route that cannot be
// served does not keep the others from it.
func TestRoutesAreServedWithTheirCertificates(t *testing.T) {
	faketime.Parallel(t)
	const host = "registry.example.com"
	n := start(t, appliance.Config{
		Data: filepath.Join(t.TempDir(), "data"), TLS: config.TLSSelf, Names: []string{"edge.example.com"},
	})
	client := socketClient(n.data)
	apply := func(doc string) {
		t.Helper()
		if _, err := client.ApplyObject(t.Context(), api.ApplyRequest{Document: doc}); err != nil {
			t.Fatal(err)
		}
	}
	degraded := func() string {
		t.Helper()
		s, err := client.Status(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range s.Conditions {
			if c.Type == "Degraded" && c.Status == "True" {
				return c.Message
			}
		}
		return ""
	}
	routes := fmt.Sprintf("{name: own, hostname: %s, secretName: own}, {name: node, hostname: edge.example.com}", host)
	apply(configHead + "spec: {managementState: Managed, replicas: 1, routes: [" + routes + "]}")
	text := degraded()
	if !strings.Contains(text, "there is no Secret own") || strings.Contains(text, "node") {
		t.Errorf("degraded: %s", text)
	}
	if got := n.shown(host); got == host {
		t.Errorf("a certificate that nobody gave: %s", got)
	}
	apply(routeSecret(t, "own", host))
	if text := degraded(); text != "" {
		t.Errorf("degraded: %s", text)
	}
	if got := n.shown(host); got != host {
		t.Errorf("%s is shown the certificate of %s", host, got)
	}
	if got := n.shown("edge.example.com"); got == host {
		t.Errorf("the node's own name is shown the certificate of %s", got)
	}

	apply(configHead + "spec: {managementState: Managed, replicas: 1, routes: [" + routes +
		", {name: lost, hostname: lost.example.com, secretName: lost}, {name: bare, hostname: bare.example.com}]}")
	for _, want := range []string{
		"route lost (host lost.example.com)", "route bare (host bare.example.com) not admitted: it has no secretName",
	} {
		if text := degraded(); !strings.Contains(text, want) {
			t.Errorf("no %q in %q", want, text)
		}
	}
	n.stop()
	n = start(t, appliance.Config{Data: n.data, TLS: config.TLSSelf})
	if got := n.shown(host); got != host {
		t.Errorf("after a restart %s is shown the certificate of %s", host, got)
	}
	client = socketClient(n.data)
	apply(configHead + "spec: {managementState: Managed, replicas: 1}")
	if got := n.shown(host); got == host {
		t.Errorf("the route is gone and its certificate still shown")
	}
}
