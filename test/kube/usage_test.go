//go:build kube

package kube

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/kube/plane"
	"skerry.dev/skerry/test/skerry"
)

const (
	imageType = "application/vnd.oci.image.manifest.v1+json"
	indexType = "application/vnd.oci.image.index.v1+json"

	usageGrace = 4 * time.Second
)

// TestWhatTheClusterRunsIsKept is one story, too. A pruner that keeps nothing by itself meets
// images that objects of every kind name, and some that none does.
func TestWhatTheClusterRunsIsKept(t *testing.T) {
	t.Parallel()
	p := plane.Start(t)
	s := newSite(t, p, skerry.Options{Args: []string{"--kubeconfig", kubeconfig(t, p), "--grace", usageGrace.String()}})
	s.account("runner")
	if err := s.try(s.User+":"+s.Password, "push"); err != nil {
		t.Fatal(err)
	}
	digests := map[string]string{} // of images; each was tagged live until the next one came
	for _, name := range []string{"pod", "replicaset", "revision", "cronjob", "arm", "amd", "other", "nobody", "newest"} {
		digests[name] = s.put("live", imageType, s.imageCalled(name))
	}
	digests["index"] = s.put("multi", indexType, indexOf(digests["arm"], digests["amd"]))
	digests["old index"] = s.put("multi", indexType, indexOf(digests["other"]))
	s.put("multi", imageType, s.imageCalled("newest"))
	s.runs(digests)
	s.becomes("all is known", func() bool { return strings.Contains(s.status(), "7 images in use in the cluster") })

	s.skerry("prune", "--keep-tag-revisions", "0", "--keep-younger-than", "0s")
	s.holds(digests, "pod", "replicaset", "revision", "cronjob", "arm", "amd", "index", "newest")
	s.lacks(digests, "nobody", "other", "old index")

	t.Run("deleted while it is in use", func(t *testing.T) { s.deletedInUse(t, digests) })
	t.Run("an API server that is away from the start", func(t *testing.T) { s.startsAlone(t, digests) })
	t.Run("pruned by a node that does not lead", func(t *testing.T) { s.prunedElsewhere(t, digests) })
}

// runs makes objects that name images by digest, and some by tag.
func (s *site) runs(digests map[string]string) {
	s.t.Helper()
	pod := func(image string) string {
		return fmt.Sprintf(`{"serviceAccountName": "runner", "containers": [{"name": "a", "image": "%s/team/app%s"}]}`,
			s.Addr, image)
	}
	template := func(image string) string {
		return `{"metadata": {"labels": {"app": "a"}}, "spec": ` + pod(image) + `}`
	}
	const selector = `"selector": {"matchLabels": {"app": "a"}}`
	apply := func(version, kind, name, fields string) {
		s.t.Helper()
		s.plane.Apply(fmt.Sprintf(`{"apiVersion": %q, "kind": %q, "metadata": {"name": %q, "namespace": "team"}, %s}`,
			version, kind, name, fields))
	}
	apply("v1", "Pod", "waiting", `"spec": `+pod("@"+digests["pod"]))
	apply("v1", "Pod", "running", `"spec": `+pod(":multi"))
	s.plane.Kubectl("patch", "pod", "running", "--namespace", "team", "--subresource", "status", "--patch", fmt.Sprintf(
		`{"status": {"phase": "Running", "containerStatuses": [{"name": "a", "ready": true, "restartCount": 0,
			"image": "team/app:multi", "imageID": "%s/team/app@%s"}]}}`, s.Addr, digests["arm"]))
	apply("apps/v1", "Deployment", "web", `"spec": {`+selector+`, "template": `+template(":live")+`}`)
	apply("apps/v1", "ReplicaSet", "web-old", `"spec": {"replicas": 0, `+selector+`, "template": `+
		template("@"+digests["replicaset"])+`}`)
	apply("apps/v1", "ControllerRevision", "db-old", `"revision": 1, "data": {"spec": {"template": `+
		template("@"+digests["revision"])+`}}`)
	job := strings.Replace(pod("@"+digests["cronjob"]), "{", `{"restartPolicy": "Never", `, 1)
	apply("batch/v1", "CronJob", "nightly",
		`"spec": {"schedule": "0 0 * * *", "jobTemplate": {"spec": {"template": {"spec": `+job+`}}}}`)
}

// deletedInUse: pulls fail, as somebody wanted it, but it can be undeleted for as long.
func (s *site) deletedInUse(t *testing.T, digests map[string]string) {
	t.Helper()
	digests["unwanted"] = s.put("tmp", imageType, s.imageCalled("unwanted"))
	for _, name := range []string{"cronjob", "unwanted"} {
		if status, _, body := s.Do(http.MethodDelete, "/v2/team/app/manifests/"+digests[name], nil, nil); status != 202 {
			t.Fatalf("delete %s: %d %s", name, status, body)
		}
	}
	time.Sleep(usageGrace + time.Second) //nolint:forbidigo // a grace is real time
	if out := s.skerry("gc"); !strings.Contains(out, "Deleted, but in use") {
		t.Errorf("gc does not tell:\n%s", out)
	}
	s.skerry("undelete", "team/app@"+digests["cronjob"])
	s.holds(digests, "cronjob")
	if _, err := s.run(s.binary(), "undelete", "--data", s.Options.Data, "team/app@"+digests["unwanted"]); err == nil {
		t.Error("what nobody uses came back after its grace")
	}
}

// startsAlone: who has not seen what runs takes nothing away, says so, and goes on later.
func (s *site) startsAlone(t *testing.T, digests map[string]string) {
	t.Helper()
	digests["late"] = s.put("late", imageType, s.imageCalled("late"))
	s.put("late", imageType, s.imageCalled("later"))
	prune := func() error {
		_, err := s.run(s.binary(), "prune", "--data", s.Options.Data,
			"--keep-tag-revisions", "0", "--keep-younger-than", "0s")
		return err
	}
	s.skerry("prune", "--enable", "--yes")
	s.plane.StopServer()
	s.becomes("it is noticed that there are no news", func() bool {
		return strings.Contains(s.status(), "UsageUnknown")
	})
	if err := prune(); err == nil || !strings.Contains(err.Error(), "nothing is pruned") {
		t.Errorf("prune without news: %v", err)
	}
	s.Restart()
	if err := prune(); err == nil || !strings.Contains(err.Error(), "nothing is pruned") {
		t.Errorf("prune: %v", err)
	}
	if out := s.status(); !strings.Contains(out, "UsageUnknown") {
		t.Errorf("status does not tell:\n%s", out)
	}
	if out := s.skerry("get", "--output", "yaml", "imagepruner"); !strings.Contains(out, "InUseUnknown") {
		t.Errorf("the pruner does not tell:\n%s", out)
	}
	if out := s.skerry("gc"); !strings.Contains(out, "Deleted manifests are kept") {
		t.Errorf("gc does not tell:\n%s", out)
	}
	s.holds(digests, "late")
	s.plane.StartServer()
	began := time.Now()
	s.becomes("pruning goes on", func() bool { return prune() == nil })
	t.Logf("pruning went on %v after the API server was ready", time.Since(began).Round(time.Second))
	s.lacks(digests, "late")
	s.holds(digests, "pod", "replicaset", "revision", "cronjob", "arm", "amd", "index")
}

// prunedElsewhere: the node that is asked knows no cluster itself.
func (s *site) prunedElsewhere(t *testing.T, digests map[string]string) {
	t.Helper()
	token := s.command(s.binary(), "cluster", "token", "create", "--quiet", "--data", s.Options.Data)
	second := skerry.New(t, skerry.Options{Args: []string{
		"--node", "second", "--join", s.Addr, "--token", strings.TrimSpace(token),
	}})
	second.Password = s.Password
	second.Restart()
	digests["last"] = s.put("last", imageType, s.imageCalled("last"))
	s.put("last", imageType, s.imageCalled("newer"))
	s.command(s.binary(), "prune", "--data", second.Options.Data, "--keep-tag-revisions", "0", "--keep-younger-than", "0s")
	s.lacks(digests, "last")
	s.holds(digests, "pod", "replicaset", "revision", "cronjob", "arm", "amd", "index")
}

func (s *site) binary() string { return skerry.Binary(s.t) }

func (s *site) skerry(command string, args ...string) string {
	s.t.Helper()
	return s.command(s.binary(), append([]string{command, "--data", s.Options.Data}, args...)...)
}

func (s *site) becomes(what string, so func() bool) {
	s.t.Helper()
	await.Within(time.Minute).Every(200*time.Millisecond).Showing(s.status).Until(s.t, what, so)
}

// put pushes a manifest and returns its digest.
func (s *site) put(tag, kind string, manifest map[string]any) string {
	s.t.Helper()
	b, err := json.Marshal(manifest)
	if err != nil {
		s.t.Fatal(err)
	}
	status, head, body := s.Do(http.MethodPut, "/v2/team/app/manifests/"+tag, http.Header{"Content-Type": {kind}},
		strings.NewReader(string(b)))
	if status != http.StatusCreated {
		s.t.Fatalf("push %s: %d %s", tag, status, body)
	}
	return head.Get("Docker-Content-Digest")
}

// imageCalled is the site's image with a name, which makes it another one.
func (s *site) imageCalled(name string) map[string]any {
	s.t.Helper()
	status, _, body := s.Do(http.MethodGet, "/v2/team/app/manifests/1", http.Header{"Accept": {imageType}}, nil)
	manifest := map[string]any{}
	if err := json.Unmarshal(body, &manifest); err != nil || status != http.StatusOK {
		s.t.Fatalf("get the image: %d %s, %v", status, body, err)
	}
	manifest["annotations"] = map[string]string{"name": name}
	return manifest
}

func indexOf(children ...string) map[string]any {
	manifests := []any{}
	for _, d := range children {
		manifests = append(manifests, map[string]any{"mediaType": imageType, "digest": d, "size": 1})
	}
	return map[string]any{"schemaVersion": 2, "mediaType": indexType, "manifests": manifests}
}

func (s *site) holds(digests map[string]string, names ...string) {
	s.t.Helper()
	s.answers(digests, http.StatusOK, names)
}

func (s *site) lacks(digests map[string]string, names ...string) {
	s.t.Helper()
	s.answers(digests, http.StatusNotFound, names)
}

func (s *site) answers(digests map[string]string, want int, names []string) {
	s.t.Helper()
	for _, name := range names {
		head := http.Header{"Accept": {imageType, indexType}}
		if status, _, _ := s.Do(http.MethodGet, "/v2/team/app/manifests/"+digests[name], head, nil); status != want {
			s.t.Errorf("%s: %d, want %d", name, status, want)
		}
	}
}
