//go:build kube

package kube

import (
	"bufio"
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/test/kube/plane"
	"skerry.dev/skerry/test/skerry"
)

const pause = 100 * time.Millisecond // between looks at what other programs do

// internalRegistry is what streams of the stand-in name as the integrated registry.
const internalRegistry = "image-registry.openshift-image-registry.svc:5000"

// An imageAPI is OpenShift's API for images as the administrator sees it, in a namespace of
// its own: that of the cluster whose kubeconfig SKERRY_TEST_OPENSHIFT names, else the
// stand-in's.
type imageAPI struct {
	t         *testing.T
	url       string // where anybody is the administrator
	namespace string
	plane     *plane.Plane  // nil when it is a real one
	images    *plane.Images // the same
	names     *strings.Replacer
}

func newImageAPI(t *testing.T) *imageAPI {
	t.Helper()
	a := &imageAPI{t: t, namespace: "skerry-" + strings.ToLower(rand.Text()[:8])}
	kubeconfig := os.Getenv("SKERRY_TEST_OPENSHIFT")
	if kubeconfig == "" {
		a.plane = plane.Start(t)
		a.images = a.plane.StartImages(internalRegistry)
		kubeconfig = a.plane.Admin
	}
	a.url = proxy(t, kubeconfig)
	a.names = strings.NewReplacer("{ns}", a.namespace)
	a.must("POST", "/api/v1/namespaces", `{"metadata": {"name": "{ns}"}}`)
	a.must("POST", "/api/v1/namespaces", `{"metadata": {"name": "{ns}-other"}}`)
	t.Cleanup(func() {
		a.do("", "DELETE", "/api/v1/namespaces/{ns}", "")
		a.do("", "DELETE", "/api/v1/namespaces/{ns}-other", "")
	})
	a.bind("registry", "system:registry")
	a.bind("builder", "system:image-builder")
	return a
}

// bind gives an account a role in the namespace.
func (a *imageAPI) bind(account, role string) {
	a.t.Helper()
	a.must("POST", "/apis/rbac.authorization.k8s.io/v1/namespaces/{ns}/rolebindings", fmt.Sprintf(`{
		"metadata": {"name": %q}, "subjects": [{"kind": "ServiceAccount", "name": %[1]q, "namespace": "{ns}"}],
		"roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": %q}}`, account, role))
}

// in is the same for a part of the test.
func (a *imageAPI) in(t *testing.T) *imageAPI {
	part := *a
	part.t = t
	return &part
}

// proxy lets everybody on this machine in as the administrator, whatever way he comes in.
func proxy(t testing.TB, kubeconfig string) (url string) {
	t.Helper()
	// It outlives the test's context, to clean up.
	cmd := exec.Command("kubectl", "--kubeconfig", kubeconfig, "proxy", "--port", "0")
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // it was killed
	})
	line, err := bufio.NewReader(out).ReadString('\n')
	_, address, ok := strings.Cut(line, "Starting to serve on ")
	if !ok {
		t.Fatalf("kubectl proxy: %q, %v", line, err)
	}
	return "http://" + strings.TrimSpace(address)
}

// do asks as somebody of the namespace, or as the administrator when nobody is named. Paths
// that do not begin with a slash are below the namespace in image.openshift.io/v1.
func (a *imageAPI) do(as, method, path, body string) (status int, answer any) {
	a.t.Helper()
	if !strings.HasPrefix(path, "/") {
		path = "/apis/image.openshift.io/v1/namespaces/{ns}/" + path
	}
	r, err := http.NewRequest(method, a.url+a.names.Replace(path), strings.NewReader(a.names.Replace(body)))
	if err != nil {
		a.t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/json")
	if method == "PATCH" {
		r.Header.Set("Content-Type", "application/merge-patch+json")
	}
	if as != "" {
		r.Header.Set("Impersonate-User", "system:serviceaccount:"+a.namespace+":"+as)
	}
	got, err := http.DefaultClient.Do(r)
	if err != nil {
		a.t.Fatal(err)
	}
	defer got.Body.Close()
	text, err := io.ReadAll(got.Body)
	if err != nil {
		a.t.Fatal(err)
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&answer); err != nil {
		answer = string(text)
	}
	return got.StatusCode, answer
}

func (a *imageAPI) must(method, path, body string) (answer any) {
	a.t.Helper()
	status, answer := a.do("", method, path, body)
	if status >= http.StatusBadRequest {
		a.t.Fatalf("%s %s: %d %v", method, a.names.Replace(path), status, answer)
	}
	return answer
}

// at finds a value by its path, as in status.tags.0.items.1.image; "#" counts a list.
func at(v any, path string) any {
	for key := range strings.SplitSeq(path, ".") {
		switch in := v.(type) {
		case map[string]any:
			v = in[key]
		case []any:
			if key == "#" {
				return len(in)
			}
			i, err := strconv.Atoi(key)
			if err != nil || i >= len(in) {
				return nil
			}
			v = in[i]
		default:
			return nil
		}
	}
	return v
}

// A picture is an image as a registry tells of it.
type picture struct {
	digest, config, layer string // digests
	size                  int    // of configuration and layer
	object                string // the Image
}

func hash(s string) (digest string) { return fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(s))) }

// newPicture makes one that nobody had before: Images are the whole cluster's.
func newPicture(t *testing.T) picture {
	t.Helper()
	text := func(v any) string {
		b, err := json.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		return string(b)
	}
	const layerSize = 1000
	config := text(map[string]any{
		"architecture": "arm64", "os": "linux", "created": "2024-01-02T03:04:05Z",
		"config": map[string]any{"Labels": map[string]string{"unique": rand.Text()}},
	})
	p := picture{config: hash(config), layer: hash(rand.Text()), size: len(config) + layerSize}
	const docker = "application/vnd.docker."
	layer := map[string]any{"mediaType": docker + "image.rootfs.diff.tar.gzip", "size": layerSize, "digest": p.layer}
	manifest := text(map[string]any{
		"schemaVersion": 2, "mediaType": docker + "distribution.manifest.v2+json", "layers": []any{layer},
		"config": map[string]any{"mediaType": docker + "container.image.v1+json", "size": len(config), "digest": p.config},
	})
	p.digest = hash(manifest)
	p.object = text(map[string]any{
		"metadata": map[string]any{"name": p.digest, "annotations": map[string]string{
			"openshift.io/image.managed": "true", "image.openshift.io/manifestBlobStored": "true",
			"image.openshift.io/dockerLayersOrder": "ascending",
		}},
		"dockerImageManifest": manifest, "dockerImageManifestMediaType": docker + "distribution.manifest.v2+json",
		"dockerImageConfig": config, "dockerImageReference": internalRegistry + "/{ns}/app@" + p.digest,
		"dockerImageLayers": []any{map[string]any{"name": p.layer, "size": layerSize, "mediaType": layer["mediaType"]}},
	})
	return p
}

// newList makes a list of images.
func newList(t *testing.T, members ...picture) picture {
	t.Helper()
	manifests := []string{}
	for i, m := range members {
		manifests = append(manifests, fmt.Sprintf(`{"mediaType": "application/vnd.docker.distribution.manifest.v2+json",
			"size": 500, "digest": %q, "platform": {"os": "linux", "architecture": "a%d"}}`, m.digest, i))
	}
	const kind = "application/vnd.docker.distribution.manifest.list.v2+json"
	manifest := fmt.Sprintf(`{"schemaVersion": 2, "mediaType": %q, "manifests": [%s]}`,
		kind, strings.Join(manifests, ", "))
	digest := hash(manifest)
	object, err := json.Marshal(map[string]any{
		"metadata": map[string]any{"name": digest, "annotations": map[string]string{
			"openshift.io/image.managed": "true", "image.openshift.io/manifestBlobStored": "true",
		}},
		"dockerImageManifest": manifest, "dockerImageManifestMediaType": kind,
		"dockerImageReference": internalRegistry + "/{ns}/app@" + digest,
	})
	if err != nil {
		t.Fatal(err)
	}
	return picture{digest: digest, object: string(object)}
}

func TestTheCronJobIsSuspendedWithTheImagePruner(t *testing.T) {
	t.Parallel()
	const (
		home    = "--namespace=openshift-image-registry"
		job     = "cronjob/image-pruner"
		warning = "cannot suspend or resume the pruner's CronJob"
	)
	p := plane.Start(t)
	file := kubeconfig(t, p)
	o := openshift(t, p)
	// A migration suspends pruning before the installation.
	o.Apply(`{"apiVersion": "imageregistry.operator.openshift.io/v1", "kind": "ImagePruner",
		"metadata": {"name": "cluster"}, "spec": {"suspend": true}}`)
	o.Kubectl("apply", "--kustomize", "../../packaging/openshift")
	o.Kubectl("apply", "--kustomize", "../../packaging/openshift/override")
	is := func(when, want string) {
		t.Helper()
		if got := o.get(job, ".spec.suspend", home); got != want {
			t.Fatalf("%s: suspend is %q, want %s", when, got, want)
		}
	}
	is("before the registry starts", "true")

	// The registry gets the identity and the namespace of the overlay's pods.
	o.Kubectl("config", "--kubeconfig", file, "set-context", "skerry", home)
	o.Kubectl("config", "--kubeconfig", file, "set-credentials", "skerry",
		"--token", o.Kubectl("create", "token", "registry", home))
	s := newSite(t, p, skerry.Options{Args: []string{"--kubeconfig", file}})
	o.condition(prunerKind, "Scheduled", "False", "Suspended")
	is("after the first round", "true")
	rounds := 0
	change := func(spec string) {
		t.Helper()
		o.set(prunerKind, `{"spec": `+spec+`}`)
		rounds++ // a changed Config starts a round at once
		o.set(configKind, fmt.Sprintf(`{"spec": {"httpSecret": "round-%d"}}`, rounds))
		o.becomes(configKind, ".status.observedGeneration", o.get(configKind, ".metadata.generation"))
	}
	change(`{"suspend": false, "keepTagRevisions": 10}`)
	is("resumed", "false")
	if spec := o.get(job, ".spec.jobTemplate", home); !strings.Contains(spec, "--keep-tag-revisions=10") {
		t.Errorf("the resumed job does not keep 10 revisions: %s", spec)
	}
	change(`{"suspend": true, "schedule": "never"}`)
	is("suspended by an invalid object", "true")
	change(`{"suspend": false}`)
	is("resumed by an invalid object", "true")
	change(`{"suspend": null, "schedule": ""}`)
	is("without the field", "false")

	o.Kubectl("patch", job, home, "--type", "merge", "--patch",
		`{"metadata": {"labels": null}, "spec": {"suspend": true}}`)
	change(`{"suspend": false}`)
	is("OpenShift's own CronJob", "true")

	if strings.Contains(s.Log(), warning) {
		t.Error("the log warns although the registry has the permission")
	}
	o.Kubectl("delete", "rolebinding/skerry:pruner", "rolebinding/skerry:guard", home)
	for range 3 {
		change(`{"suspend": false}`)
	}
	if log := s.Log(); strings.Count(log, warning) != 1 || !strings.Contains(log, "apply packaging/openshift again") {
		t.Errorf("without the permission, want one warning with the remedy:\n%s", log)
	}
	s.reports("PrunerJobDiffers", "apply packaging/openshift again")

	o.Kubectl("apply", "--filename", "../../packaging/openshift/override/pruner.yaml")
	o.Kubectl("patch", job, home, "--type", "json", "--patch", `[{"op": "add", "path": "/spec/suspend", "value": false},
		{"op": "add", "path": "/spec/jobTemplate/spec/template/spec/containers/0/args", "value": ["prune.sh"]}]`)
	change(`{"suspend": false}`)
	s.reports("PrunerJobDiffers", "without a script")
	is("with a script", "true")
	o.Kubectl("apply", "--filename", "../../packaging/openshift/override/pruner.yaml")
	change(`{"suspend": false}`)
	s.reports("PrunerJobDiffers", "")

	// A GitOps tool syncs the manifests without the component, and prunes.
	o.Kubectl("apply", "--kustomize", "../../packaging/openshift")
	o.Kubectl("delete", "--kustomize", "../../packaging/openshift/override")
	change(`{"suspend": false}`)
	s.reports("PrunerJobDiffers", "the CronJob image-pruner is missing")
}
