//go:build kube

package kube

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/kube/plane"
	"skerry.dev/skerry/test/skerry"
)

// A streamCluster is a plain Kubernetes cluster whose API server asks the registry about image streams.
type streamCluster struct {
	*streamSite
	dev string // the token of a service account with the role edit in the namespace team
}

func newStreamCluster(t *testing.T) *streamCluster {
	t.Helper()
	p := plane.Start(t)
	s := newSite(t, p, skerry.Options{Args: []string{"--kubeconfig", kubeconfig(t, p), "--name", "127.0.0.1"}})
	p.Kubectl("apply", "--kustomize", filepath.Join(skerry.ModuleRoot(t), "packaging", "kubernetes", "imagestreams"))
	// Without nodes, the address of a Service leads nowhere.
	_, port, _ := strings.Cut(s.Addr, ":")
	p.Kubectl("delete", "service", "skerry-images", "--namespace", "skerry")
	p.Kubectl("create", "service", "externalname", "skerry-images", "--external-name", "localhost",
		"--namespace", "skerry")
	p.Kubectl("patch", "apiservice", "v1.image.openshift.io", "--type", "merge", "--patch",
		fmt.Sprintf(`{"spec": {"service": {"port": %s}}}`, port))
	p.Kubectl("wait", "--for", "condition=Available", "--timeout", "90s", "apiservice/v1.image.openshift.io")
	c := &streamCluster{streamSite: &streamSite{site: s}}
	c.dev = c.account("dev")
	c.bind("dev", "edit")
	return c
}

// prints runs kubectl as the service account. Its output, or its error, must have the text.
func (c *streamCluster) prints(t *testing.T, want string, args ...string) {
	t.Helper()
	c.clientPrints(t, want, "kubectl", args...)
}

// clientPrints is prints for kubectl or oc.
func (c *streamCluster) clientPrints(t *testing.T, want, client string, args ...string) {
	t.Helper()
	// The API server learns of new roles and resources with a delay.
	await.Within(time.Minute).Success(t, client+" "+strings.Join(args, " "), func() error {
		text, err := c.run(client, append([]string{
			"--kubeconfig", os.DevNull, "--server", c.plane.URL, "--insecure-skip-tls-verify", "--token", c.dev,
			"--namespace", "team",
		}, args...)...)
		if out := fmt.Sprint(text, err); !strings.Contains(out, want) {
			return fmt.Errorf("no %q in\n%s", want, out)
		}
		return nil
	})
}

// TestImageStreamsOfAPlainCluster is one story: every part begins with what the one before left.
func TestImageStreamsOfAPlainCluster(t *testing.T) {
	t.Parallel()
	c := newStreamCluster(t)
	one := layout(t, "one")
	c.push(one, "team/app:1")
	c.push(one, "other/app:1")
	for _, part := range []struct {
		name string
		run  func(t *testing.T)
	}{
		{"roles of the cluster decide", c.roles},
		{"only the API server speaks for users", c.impostor},
		{"workloads follow tags", c.follows},
		{"pods name images by their tags", c.shortNames},
		{"the cluster goes on without the registry", c.outage},
		{"a namespace takes its image streams with it", c.namespace},
	} {
		if !t.Run(part.name, part.run) {
			break
		}
	}
}

func (c *streamCluster) roles(t *testing.T) {
	digest := c.digest("team/app", "1")
	c.prints(t, "team/app", "get", "imagestreams")
	c.prints(t, digest, "get", "istag", "app:1", "--output", "jsonpath={.image.metadata.name}")
	c.prints(t, "TagReference", "explain", "imagestream.spec.tags")
	c.prints(t, "forbidden", "get", "imagestreams", "--all-namespaces")
	c.prints(t, "forbidden", "get", "imagestreams", "--namespace", "other")

	file := filepath.Join(t.TempDir(), "stream.json")
	stream := func(source string) {
		write(t, file, fmt.Sprintf(`{
			"apiVersion": "image.openshift.io/v1", "kind": "ImageStream", "metadata": {"name": "web"},
			"spec": {"tags": [{"name": "stable", "from": %s}]}
		}`, source), 0o600)
	}
	stream(`{"kind": "ImageStreamTag", "name": "app:1", "namespace": "other"}`)
	c.prints(t, "Not found", "apply", "--filename", file)
	stream(`{"kind": "ImageStreamTag", "name": "app:1"}`)
	c.prints(t, "web ", "apply", "--filename", file)
	if got := c.digest("team/web", "stable"); got != digest {
		t.Errorf("the tag has %q, want %s", got, digest)
	}
	c.prints(t, `"web" deleted`, "delete", "imagestream", "web")
	c.clientPrints(t, "set to", "oc", "tag", "app:1", "web:stable")
	c.clientPrints(t, digest, "oc", "describe", "imagestream", "web")
	c.clientPrints(t, "deleted", "oc", "delete", "imagestream", "web")

	write(t, file, fmt.Sprintf(`{
		"apiVersion": "image.openshift.io/v1", "kind": "ImageStreamImport", "metadata": {"name": "new", "namespace": "team"},
		"spec": {"import": false, "images": [{"from": {"kind": "DockerImage", "name": %q}}]}, "status": {}
	}`, c.Addr+"/other/app:1"), 0o600)
	c.prints(t, "only administrators may import", "create", "--validate=false", "--filename", file)
	if out := c.plane.Kubectl("create", "--filename", file); !strings.Contains(out, "created") {
		t.Errorf("an administrator of the cluster imports: %s", out)
	}
}

// impostor sends the headers of the API server without its certificate.
func (c *streamCluster) impostor(t *testing.T) {
	client := c.Client()
	transport := client.Transport.(*http.Transport).Clone()
	transport.TLSClientConfig = c.TLS()
	transport.TLSClientConfig.ServerName = "skerry-images.skerry.svc"
	defer transport.CloseIdleConnections()
	client = &http.Client{Transport: transport}
	const path = "/apis/image.openshift.io/v1/imagestreams"
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, c.URL+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("X-Remote-User", "admin")
	req.Header.Set("X-Remote-Group", "system:masters")
	resp, err := client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	_ = resp.Body.Close()
	if resp.StatusCode != http.StatusUnauthorized {
		t.Errorf("status %d", resp.StatusCode)
	}
}

func (c *streamCluster) follows(t *testing.T) {
	const image = "spec.template.spec.containers[1].image"
	f := follower{"Deployment", "app", image, image}
	c.plane.Apply(text(t, f.object(t, map[string]any{
		"from": map[string]any{"kind": "ImageStreamTag", "name": "app:1"}, "fieldPath": f.path,
	})))
	c.plane.Kubectl("wait", "--namespace", "team", "--timeout", "30s",
		"--for", "jsonpath={."+image+"}="+c.Addr+"/team/app@"+c.digest("team/app", "1"), "deployment/app")

	c.plane.Kubectl("create", "deployment", "second", "--namespace", "team", "--image", c.Addr+"/team/old:1")
	c.clientPrints(t, "triggers updated", "oc", "set", "triggers", "deployment/second", "--containers", "old",
		"--from-image", "app:1")
	c.plane.Kubectl("wait", "--namespace", "team", "--timeout", "30s", "deployment/second", "--for",
		"jsonpath={.spec.template.spec.containers[0].image}="+c.Addr+"/team/app@"+c.digest("team/app", "1"))
}

func (c *streamCluster) shortNames(t *testing.T) {
	root := skerry.ModuleRoot(t)
	c.plane.Kubectl("apply", "--filename", filepath.Join(root, "packaging", "kubernetes", "imagestreams", "lookup.yaml"))
	c.plane.Kubectl("patch", "imagestream", "app", "--namespace", "team", "--type", "merge",
		"--patch", `{"spec": {"lookupPolicy": {"local": true}}}`)
	c.soon(t, "image of the tag in a pod", func() error { // the API server learns of the webhook beside its answers
		image := c.plane.Kubectl("run", "short", "--namespace", "team", "--image", "app:1", "--dry-run=server",
			"--output", "jsonpath={.spec.containers[0].image}")
		if !strings.HasPrefix(image, c.Addr+"/team/app") {
			return fmt.Errorf("it is %q", image)
		}
		return nil
	})
}

// outage stops the registry. The manual says what happens then.
func (c *streamCluster) outage(t *testing.T) {
	c.plane.Kubectl("create", "namespace", "empty")
	c.Stop()
	c.prints(t, "unable to handle the request", "get", "imagestreams")
	c.prints(t, "app", "get", "deployments")
	c.plane.Kubectl("delete", "namespace", "empty", "--wait=false")
	c.plane.Kubectl("wait", "namespace/empty", "--for", "condition=NamespaceDeletionDiscoveryFailure", "--timeout", "60s")
	c.Restart()
	c.prints(t, "team/app", "get", "imagestreams")
	c.plane.Kubectl("wait", "namespace/empty", "--for", "delete", "--timeout", "90s")
}

// namespace deletes the namespace team while a workload of another one needs its image.
func (c *streamCluster) namespace(t *testing.T) {
	c.plane.Kubectl("create", "namespace", "other")
	c.plane.Kubectl("create", "deployment", "user", "--namespace", "other", "--image", c.Addr+"/team/app:1")
	c.plane.Kubectl("delete", "namespace", "team", "--wait=false")
	c.plane.Kubectl("wait", "namespace/team", "--for", "condition=NamespaceDeletionContentFailure", "--timeout", "60s")
	if c.digest("team/app", "1") == "" {
		t.Error("an image in use is gone")
	}
	c.plane.Kubectl("delete", "deployment", "user", "--namespace", "other")
	c.plane.Kubectl("wait", "namespace/team", "--for", "delete", "--timeout", "120s")
	if got := c.digest("team/app", "1"); got != "" {
		t.Errorf("the image is still there: %s", got)
	}
	if c.digest("other/app", "1") == "" {
		t.Error("the image of another namespace is gone")
	}
}
