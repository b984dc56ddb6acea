//go:build kube

package kube

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/kube/plane"
	"skerry.dev/skerry/test/skerry"
)

// TestWorkloads is what a cluster's pods have of the registry, on one control plane.
func TestWorkloads(t *testing.T) {
	t.Parallel()
	p := plane.Start(t)
	s := newSite(t, p, skerry.Options{Args: []string{"--kubeconfig", kubeconfig(t, p), "--name", "127.0.0.1"}})
	t.Run("pods pull with the rights of their service accounts", func(t *testing.T) { s.pullsForPods(t) })
	t.Run("workloads follow their tags", func(t *testing.T) { s.followsTags(t) })
}

// pullsForPods is kubelet with the configuration that is shipped, on a node that may what
// nodes may.
func (s *site) pullsForPods(t *testing.T) {
	if err := s.try(s.User+":"+s.Password, "push"); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := os.Symlink(program(t), filepath.Join(dir, "skerry-credential-provider")); err != nil {
		t.Fatal(err)
	}
	shipped, err := os.ReadFile(filepath.Join(skerry.ModuleRoot(t), "packaging", "kubernetes", "credential-provider.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	config := filepath.Join(t.TempDir(), "config.yaml")
	write(t, config, strings.Replace(string(shipped), "registry.example:5000", s.Addr, 1), 0o600)
	node := s.plane.Kubeconfig("system:node:worker", "system:nodes")

	// login is what kubelet pulls with for a pod of a service account.
	login := func(account string) (found string) {
		t.Helper()
		s.account(account)
		s.plane.Apply(`{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "` + account + `", "namespace": "team"},
			"spec": {"nodeName": "worker", "serviceAccountName": "` + account + `",
				"containers": [{"name": "app", "image": "` + s.image + `"}]}}`)
		s.soon(t, "credentials", func() (err error) { // the API server learns beside its answers which node has the pod
			found, err = s.run("credentials", node, config, dir, "team", account, s.image)
			return err
		})
		return strings.TrimSpace(found)
	}
	s.plane.Apply(`{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "worker"}}`)
	may, mayNot := login("may"), login("may-not")
	s.bind("may", "system:image-puller")
	if err := s.try(may, "pull"); err != nil {
		t.Error(err)
	}
	if err := s.try(mayNot, "pull"); err == nil || !strings.Contains(err.Error(), "denied") {
		t.Errorf("a pod whose service account may not pull: %v", err)
	}
	_, token, _ := strings.Cut(may, ":")
	_, err = s.run("kubectl", "--kubeconfig", os.DevNull, "--server", s.plane.URL, "--insecure-skip-tls-verify",
		"--token", token, "auth", "whoami")
	if err == nil || !strings.Contains(err.Error(), "Unauthorized") {
		t.Errorf("the token is good for the API server, too: %v", err)
	}
}

// program is what make build made.
func program(t *testing.T) string { return skerry.Binary(t) }

// soon tries until something works.
func (s *site) soon(t *testing.T, what string, try func() error) {
	t.Helper()
	await.Within(20*time.Second).Every(200*time.Millisecond).Success(t, what, try)
}

// A follower is a workload that follows a tag, and where it has its image.
type follower struct{ kind, name, path, image string }

func (s *site) followsTags(t *testing.T) {
	const template = "spec.template.spec."
	const app, second = template + `containers[?(@.name=="app")].image`, template + "containers[1].image"
	all := []follower{
		{"Deployment", "by-name", app, second},
		{"StatefulSet", "by-index", second, second},
		{"DaemonSet", "early", template + `initContainers[?(@.name=="first")].image`, template + "initContainers[0].image"},
		{"CronJob", "daily", "spec.jobTemplate." + app, "spec.jobTemplate." + second},
	}
	from := map[string]any{"kind": "ImageStreamTag", "name": "web:prod"}
	var items []any
	for _, f := range all {
		items = append(items, f.object(t, map[string]any{"from": from, "fieldPath": f.path, "paused": "false"}))
	}
	paused, wrong := follower{"Deployment", "paused", app, second}, follower{"Deployment", "wrong", app, second}
	items = append(items,
		paused.object(t, map[string]any{"from": from, "fieldPath": paused.path, "paused": "true"}),
		wrong.object(t, map[string]any{"from": from, "fieldPath": "spec.containers"}))
	s.plane.Apply(text(t, map[string]any{"apiVersion": "v1", "kind": "List", "items": items}))

	follow := func(what, image string, who ...follower) {
		t.Helper()
		began := time.Now()
		for _, f := range who {
			s.plane.Kubectl("wait", "--namespace", "team", "--timeout", "30s",
				"--for", "jsonpath={."+f.image+"}="+image, f.kind+"/"+f.name)
		}
		t.Logf("%s: followed after %v", what, time.Since(began).Round(10*time.Millisecond))
	}
	first := s.pushes(t, "1")
	follow("a push", first, all...)
	s.command("skopeo", "inspect", "--creds", s.User+":"+s.Password, "--cert-dir", s.certs, "docker://"+first)
	follow("another push", s.pushes(t, "2"), all...)

	again := s.pushes(t, "2")
	edit := func() {
		t.Helper()
		s.plane.Kubectl("set", "image", "deployment/by-name", "app=elsewhere.example/web:1", "--namespace", "team")
	}
	edit()
	follow("an edit by hand", again, all[0])
	edit()
	follow("the same edit again", again, all[0]) // after 10 s: it may be a program's
	s.tells(t, "by-name", "keeps changing its images back")

	s.plane.StopServer()
	third := s.pushes(t, "3")
	s.plane.StartServer()
	follow("a push while the API server was away", third, all...)

	// Another name for the registry is for the next push: what runs stays as it is.
	get := func(name, path string) string {
		return s.plane.Kubectl("get", "deployment/"+name, "--namespace", "team", "--output", "jsonpath={."+path+"}")
	}
	before := get("by-name", "metadata.generation")
	config := filepath.Join(t.TempDir(), "image.yaml")
	write(t, config, `{apiVersion: config.openshift.io/v1, kind: Image, metadata: {name: cluster},
		spec: {externalRegistryHostnames: [registry.example]}}`, 0o600)
	s.command(program(t), "apply", "--data", s.Options.Data, "--filename", config)
	s.Restart()
	s.soon(t, "look at all workloads after a restart", func() error {
		if !strings.Contains(s.Log(), "workload does not follow its tags") { // the wrong one
			return errors.New(s.status())
		}
		return nil
	})
	if after := get("by-name", "metadata.generation"); after != before {
		t.Errorf("a new name alone changed a workload: generation %s, then %s", before, after)
	}
	_, path, _ := strings.Cut(s.pushes(t, "4"), "/")
	follow("a push under another name", "registry.example/"+path, all[0])
	if out := s.status(); !strings.Contains(out, "registry.example") {
		t.Errorf("status does not tell the registry's name:\n%s", out)
	}

	if got := get(paused.name, paused.image); got != "none" {
		t.Errorf("a paused one follows: %s", got)
	}
	s.tells(t, wrong.name, `fieldPath is "spec.containers"`)
}

// tells waits for an event of a workload.
func (s *site) tells(t *testing.T, workload, text string) {
	t.Helper()
	s.soon(t, "event", func() error {
		got := s.plane.Kubectl("get", "events", "--namespace", "team", "--field-selector", "involvedObject.name="+workload,
			"--output", "jsonpath={.items[*].message}")
		if !strings.Contains(got, text) {
			return fmt.Errorf("events of %s: %q, want %q", workload, got, text)
		}
		return nil
	})
}

// object is the workload, with one trigger.
func (f follower) object(t *testing.T, trigger map[string]any) map[string]any {
	t.Helper()
	labels := map[string]any{"app": f.name}
	container := func(name string) map[string]any { return map[string]any{"name": name, "image": "none"} }
	pods := map[string]any{"metadata": map[string]any{"labels": labels}, "spec": map[string]any{
		"initContainers": []any{container("first")}, "containers": []any{container("side"), container("app")},
	}}
	version, spec := "apps/v1", map[string]any{"selector": map[string]any{"matchLabels": labels}, "template": pods}
	if f.kind == "CronJob" {
		pods["spec"].(map[string]any)["restartPolicy"] = "Never"
		version, spec = "batch/v1", map[string]any{
			"schedule": "@daily", "jobTemplate": map[string]any{"spec": map[string]any{"template": pods}},
		}
	}
	return map[string]any{
		"apiVersion": version, "kind": f.kind, "spec": spec, "metadata": map[string]any{
			"name": f.name, "namespace": "team",
			"annotations": map[string]string{"image.openshift.io/triggers": text(t, []any{trigger})},
		},
	}
}

// pushes pushes an image as team/web:prod that is told from others by its author, and returns
// its name by digest.
func (s *site) pushes(t *testing.T, author string) string {
	t.Helper()
	config := ocitest.Config(text(t, map[string]any{
		"architecture": "amd64", "os": "linux", "author": author,
		"rootfs": map[string]any{"type": "layers", "diff_ids": []any{}},
	}))
	return s.Addr + "/team/web@" + ocitest.New(config).Push(t, s.Target(), "team/web", "prod").Digest.String()
}

func text(t *testing.T, v any) string {
	t.Helper()
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}
