//go:build kube

package kube

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/kube/plane"
	"skerry.dev/skerry/test/skerry"
)

// A site is a registry beside a cluster, which has the namespace team.
type site struct {
	*skerry.Server
	t      *testing.T
	plane  *plane.Plane
	layout string // an image on the disk
	image  string // what it is called in the registry, in namespace team
	certs  string // directory with the registry's CA, as clients want it
	home   string // of the clients
}

// kubeconfig prepares the cluster as kubernetes.md says, and makes a file for Skerry.
func kubeconfig(t testing.TB, p *plane.Plane) string {
	t.Helper()
	dir := filepath.Join(skerry.ModuleRoot(t), "packaging", "kubernetes")
	for _, file := range []string{"access.yaml", "roles.yaml", "triggers.yaml", "token.yaml"} {
		p.Kubectl("apply", "--filename", filepath.Join(dir, file))
	}
	p.Kubectl("wait", "--for", "jsonpath={.data.token}", "--namespace", "skerry", "secret/skerry")
	cmd := exec.CommandContext(t.Context(), filepath.Join(dir, "kubeconfig"))
	cmd.Env = append(os.Environ(), "KUBECONFIG="+p.Admin)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("packaging/kubernetes/kubeconfig: %v", err)
	}
	path := filepath.Join(t.TempDir(), "kubeconfig")
	write(t, path, string(out), 0o600)
	return path
}

func newSite(t *testing.T, p *plane.Plane, o skerry.Options) *site {
	t.Helper()
	p.Kubectl("create", "namespace", "team")
	s := &site{Server: skerry.Start(t, o), t: t, plane: p, layout: layout(t, "app"), certs: t.TempDir(), home: t.TempDir()}
	s.image = s.Addr + "/team/app:1"
	ca, err := os.ReadFile(s.CA)
	if err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(s.certs, "ca.crt"), string(ca), 0o600)
	return s
}

// account makes a service account of team, and returns a token of it.
func (s *site) account(name string) (token string) {
	s.t.Helper()
	s.plane.Kubectl("create", "serviceaccount", name, "--namespace", "team")
	return s.plane.Kubectl("create", "token", name, "--namespace", "team")
}

func (s *site) bind(name, role string) {
	s.t.Helper()
	s.plane.Kubectl("create", "rolebinding", name, "--clusterrole", role,
		"--serviceaccount", "team:"+name, "--namespace", "team")
}

// try pushes or pulls the image with skopeo.
func (s *site) try(login, act string) error {
	there, here := "docker://"+s.image, "oci:"+filepath.Join(s.t.TempDir(), "pulled")
	args := []string{"copy", "--dest-creds", login, "--dest-cert-dir", s.certs, "oci:" + s.layout, there}
	if act == "pull" {
		args = []string{"copy", "--src-creds", login, "--src-cert-dir", s.certs, there, here}
	}
	_, err := s.run("skopeo", append([]string{"--insecure-policy"}, args...)...)
	return err
}

func (s *site) can(token, act string) {
	s.t.Helper()
	if err := s.try("whoever:"+token, act); err != nil {
		s.t.Fatalf("%s: %v", act, err)
	}
}

func (s *site) cannot(token, act string) {
	s.t.Helper()
	if err := s.try("whoever:"+token, act); err == nil || !strings.Contains(err.Error(), "denied") {
		s.t.Fatalf("%s, which is not allowed: %v", act, err)
	}
}

func (s *site) run(program string, args ...string) (string, error) {
	cmd := exec.CommandContext(s.t.Context(), program, args...)
	cmd.Env = append(os.Environ(), "HOME="+s.home, "REGISTRY_AUTH_FILE="+filepath.Join(s.home, "auth.json"))
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", program, err, out)
	}
	return string(out), nil
}

func (s *site) command(program string, args ...string) string {
	s.t.Helper()
	out, err := s.run(program, args...)
	if err != nil {
		s.t.Fatal(err)
	}
	return out
}

func (s *site) status() string {
	s.t.Helper()
	return s.command(skerry.Binary(s.t), "status", "--data", s.Options.Data)
}

// ask sends a request with a bearer token, or with none.
func (s *site) ask(method, path, token string) (int, string) {
	s.t.Helper()
	req, err := http.NewRequestWithContext(s.t.Context(), method, s.URL+path, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := s.Client().Do(req)
	if err != nil {
		s.t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		s.t.Fatal(err)
	}
	return resp.StatusCode, string(body)
}

// get asks for the image's manifest.
func (s *site) get(token string) int {
	s.t.Helper()
	status, _ := s.ask(http.MethodGet, "/v2/team/app/manifests/1", token)
	return status
}

// ends waits until something is over, which may take as long as answers count.
func (s *site) ends(what string, over func() bool) {
	s.t.Helper()
	await.Within(40*time.Second).Every(time.Second).Until(s.t, what+" that was taken back ends", over)
}

// layout is an image of nothing but a name.
func layout(t *testing.T, name string) (dir string) {
	t.Helper()
	return namedImage(name).WriteLayout(t, t.TempDir(), "")
}

func namedImage(name string) ocitest.Image {
	return ocitest.New(ocitest.Config(`{"architecture": "amd64", "os": "linux",
		"config": {"Labels": {"name": "` + name + `"}}, "rootfs": {"type": "layers", "diff_ids": []}}`))
}

func write(t testing.TB, path, text string, mode os.FileMode) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), mode); err != nil {
		t.Fatal(err)
	}
}

// pushImage pushes an image of nothing but a name, as its registry's administrator.
func pushImage(s *skerry.Server, client *http.Client, repo, tag, name string) (digest string, err error) {
	config := `{"architecture": "amd64", "os": "linux", "config": {"Labels": {"name": "` + name + `"}}}`
	image := ocitest.New(ocitest.Config(config))
	to := ocitest.Registry{URL: s.URL, Client: client, User: s.User, Password: s.Password}
	if err := image.TryPush(context.Background(), to, repo, tag); err != nil {
		return "", err
	}
	return image.Digest.String(), nil
}

// reports waits until the status has a problem with a text. If text is "", it waits until the problem is gone.
func (s *site) reports(reason, text string) {
	s.t.Helper()
	s.becomes(fmt.Sprintf("the problem %s is %q", reason, text), func() bool {
		var status struct {
			Problems []struct{ Reason, Text string }
		}
		if out, _ := s.Run("status", "-o", "json", "--data", s.Options.Data); json.Unmarshal([]byte(out), &status) != nil {
			return false
		}
		for _, p := range status.Problems {
			if p.Reason == reason && strings.Contains(p.Text, text) {
				return text != ""
			}
		}
		return text == ""
	})
}
