//go:build kube

package kube

import (
	"encoding/base64"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/test/kube/plane"
	"skerry.dev/skerry/test/skerry"
)

// TestTheClustersUsers is one story, for a control plane takes a while to start, and so do
// the half minutes for which answers count.
func TestTheClustersUsers(t *testing.T) {
	t.Parallel()
	p := plane.Start(t)
	s := newSite(t, p, skerry.Options{Args: []string{"--kubeconfig", kubeconfig(t, p)}})

	// Team's robots come in with their tokens, under any name.
	pusher, puller, stranger := s.account("pusher"), s.account("puller"), s.account("stranger")
	s.bind("pusher", "system:image-pusher")
	s.bind("puller", "system:image-puller")
	s.can(pusher, "push")
	s.can(puller, "pull")
	s.cannot(puller, "push")
	s.cannot(stranger, "pull")
	s.command("podman", "login", "--cert-dir", s.certs, "--username", "unused", "--password", puller, s.Addr)
	s.command("podman", "pull", "--quiet", "--cert-dir", s.certs, "docker://"+s.image)

	t.Run("OpenShift's token endpoint", func(t *testing.T) { s.openshiftToken(t, puller) })
	t.Run("deleting is for who may delete images in the whole cluster", func(t *testing.T) { s.deletes(t, pusher) })
	t.Run("metrics are for who may read those of the cluster", func(t *testing.T) { s.metrics(t) })
	t.Run("everybody may what system:unauthenticated may", func(t *testing.T) { s.anonymous(t) })
	t.Run("accounts of the registry's own stay", func(t *testing.T) { s.ownAccounts(t) })

	// What is taken back ends, half a minute later at the latest.
	p.Kubectl("delete", "rolebinding", "puller", "--namespace", "team")
	p.Kubectl("delete", "serviceaccount", "pusher", "--namespace", "team")
	began := time.Now()
	s.ends("a role", func() bool { return s.get(puller) == http.StatusForbidden })
	s.ends("a token", func() bool { return s.get(pusher) == http.StatusUnauthorized })
	t.Logf("rights and token ended after %v", time.Since(began).Round(time.Second))

	t.Run("an API server that hangs", func(t *testing.T) { s.away(t, p.Pause, p.Resume) })
	t.Run("an API server that is gone", func(t *testing.T) { s.away(t, p.StopServer, p.StartServer) })
}

// A pod finds its cluster by the files and variables that every pod has, and its zone by
// the node that it runs on.
func TestAPodFindsItsCluster(t *testing.T) {
	p := plane.Start(t)
	file := kubeconfig(t, p)
	files := t.TempDir()
	config := func(path string) string {
		return p.Kubectl("config", "view", "--raw", "--kubeconfig", file, "--output", "jsonpath={"+path+"}")
	}
	ca, err := base64.StdEncoding.DecodeString(config(".clusters[0].cluster.certificate-authority-data"))
	if err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(files, "ca.crt"), string(ca), 0o600)
	write(t, filepath.Join(files, "token"), config(".users[0].user.token"), 0o600)
	write(t, filepath.Join(files, "namespace"), "skerry", 0o600)
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	p.Apply(`{"apiVersion": "v1", "kind": "Node", "metadata": {
		"name": "worker", "labels": {"topology.kubernetes.io/zone": "west"}}}`)
	p.Apply(`{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "` + host + `", "namespace": "skerry"},
		"spec": {"nodeName": "worker", "securityContext": {
			"runAsNonRoot": true, "seccompProfile": {"type": "RuntimeDefault"}},
			"containers": [{"name": "skerry", "image": "skerry", "securityContext": {
				"allowPrivilegeEscalation": false, "capabilities": {"drop": ["ALL"]}}}]}}`)

	// They are where they are: in a mount namespace of its own.
	pod := filepath.Join(t.TempDir(), "pod")
	write(t, pod, `#!/bin/sh
[ "$(id -u)" = 0 ] || map=--map-root-user
exec unshare --mount $map sh -c '
  mount -t tmpfs none /run && mkdir -p /run/secrets/kubernetes.io/serviceaccount &&
  cp "$FILES"/* /run/secrets/kubernetes.io/serviceaccount && exec "$SKERRY" "$@"' sh "$@"
`, 0o700)
	server, port, _ := strings.Cut(strings.TrimPrefix(p.URL, "https://"), ":")
	s := newSite(t, p, skerry.Options{Binary: pod, Env: []string{
		"FILES=" + files, "SKERRY=" + skerry.Binary(t),
		"KUBERNETES_SERVICE_HOST=" + server, "KUBERNETES_SERVICE_PORT=" + port,
	}})
	token := s.account("pusher")
	s.bind("pusher", "system:image-pusher")
	s.can(token, "push")
	if out := s.status(); !strings.Contains(out, "west") {
		t.Errorf("status does not tell the zone:\n%s", out)
	}
}
