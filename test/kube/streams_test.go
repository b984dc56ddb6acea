//go:build kube

package kube

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/kube/plane"
	"skerry.dev/skerry/test/skerry"
)

// A streamSite is a registry beside a cluster with image streams.
type streamSite struct {
	*site
	images *plane.Images
}

func newStreamSite(t *testing.T) *streamSite {
	t.Helper()
	p := plane.Start(t)
	images := p.StartImages("registry.example")
	s := newSite(t, p, skerry.Options{Args: []string{"--kubeconfig", kubeconfig(t, p)}})
	return &streamSite{s, images}
}

// push pushes an image to a repository and tag.
func (s *streamSite) push(layout, to string) {
	s.t.Helper()
	s.command("skopeo", "copy", "--insecure-policy", "--dest-creds", s.User+":"+s.Password, "--dest-cert-dir", s.certs,
		"oci:"+layout, "docker://"+s.Addr+"/"+to)
}

// digest is what a tag here names, "" if there is none.
func (s *streamSite) digest(repo, tag string) string {
	s.t.Helper()
	req, err := http.NewRequestWithContext(s.t.Context(), http.MethodHead, s.URL+"/v2/"+repo+"/manifests/"+tag, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	req.SetBasicAuth(s.User, s.Password)
	req.Header.Set("Accept", "application/vnd.oci.image.manifest.v1+json")
	resp, err := s.Client().Do(req)
	if err != nil {
		s.t.Fatal(err)
	}
	_ = resp.Body.Close()
	return resp.Header.Get("Docker-Content-Digest")
}

// history lists where a stream's tag pointed, newest first.
func (s *streamSite) history(namespace, name, tag string) (all []string) {
	s.t.Helper()
	var stream struct {
		Status struct {
			Tags []struct {
				Tag   string
				Items []struct{ Image string }
			}
		}
	}
	text, err := s.kubectl("get", "--raw", "/apis/image.openshift.io/v1/namespaces/"+namespace+"/imagestreams/"+name)
	if err != nil {
		return nil
	}
	if err := json.Unmarshal([]byte(text), &stream); err != nil {
		s.t.Fatal(err)
	}
	for _, t := range stream.Status.Tags {
		for _, i := range t.Items {
			if t.Tag == tag {
				all = append(all, i.Image)
			}
		}
	}
	return all
}

func (s *streamSite) kubectl(args ...string) (string, error) {
	return s.run("kubectl", append([]string{"--kubeconfig", s.plane.Admin}, args...)...)
}

// becomes waits for what is to happen by itself.
func (s *streamSite) becomes(t *testing.T, what string, is func() bool) {
	t.Helper()
	began := time.Now()
	await.Within(90*time.Second).Showing(func() string { return s.kube("status") }).Until(t, what, is)
	t.Logf("%v: %s", time.Since(began).Round(100*time.Millisecond), what)
}

func (s *streamSite) kube(command string) string {
	s.t.Helper()
	return s.command(skerry.Binary(s.t), "kube", command, "--data", s.Options.Data)
}

// TestImageStreams is one story: every part begins with what the one before left.
func TestImageStreams(t *testing.T) {
	t.Parallel()
	s := newStreamSite(t)
	one, two := layout(t, "one"), layout(t, "two")
	for _, part := range []struct {
		name string
		run  func(t *testing.T, one, two string)
	}{
		{"a push makes the stream", s.pushed},
		{"the cluster alone answers for its streams", s.unserved},
		{"another stream has it from here, too", s.pushedAgain},
		{"an index whose images name no platform", s.listed},
		{"whoever may push to a stream may not make one", s.made},
		{"a tag made in the cluster is pulled here", s.tagged},
		{"an image of another registry is fetched through, and stays", s.imported},
		{"a deletion is one in both", s.deleted},
		{"what the cluster refuses is set aside until it may", s.refused},
		{"what a limit range forbids is refused at the push", s.limited},
		{"a right that was taken away and given back", s.revoked},
		{"a stream and a namespace that go, and come again", s.gone},
		{"faults have no effect twice", s.faulty},
		{"what was pushed without the cluster arrives in its order", s.outage},
	} {
		if !t.Run(part.name, func(t *testing.T) { part.run(t, one, two) }) {
			break
		}
	}
}

func (s *streamSite) pushed(t *testing.T, one, _ string) {
	s.push(one, "team/app:1")
	s.push(one, "deep/team/app:1")
	digest := s.digest("team/app", "1")
	s.becomes(t, "the stream has the image", func() bool { return len(s.history("team", "app", "1")) == 1 })
	if got := s.history("team", "app", "1"); got[0] != digest {
		t.Errorf("the stream has %s, want %s", got, digest)
	}
	text, err := s.kubectl("get", "images.image.openshift.io", digest, "--output", "json")
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`/team/app@` + digest, `"Architecture": "amd64"`} {
		if !strings.Contains(text, want) {
			t.Errorf("the Image does not have %s:\n%s", want, text)
		}
	}
	if out := s.kube("status"); !strings.Contains(out, "have every change") || !strings.Contains(out, "deep/team/app") {
		t.Errorf("kube status:\n%s", out)
	}
}

// pushedAgain: the cluster's internal registry is another one, and does not have the image.
func (s *streamSite) pushedAgain(t *testing.T, one, _ string) {
	s.push(one, "team/again:1")
	s.becomes(t, "the other stream has the image", func() bool { return len(s.history("team", "again", "1")) == 1 })
	at, err := s.kubectl("get", "--namespace", "team", "imagestreams/again",
		"--output", "jsonpath={.status.tags[0].items[0].dockerImageReference} {.status.dockerImageRepository}")
	if err != nil {
		t.Fatal(err)
	}
	reference, internal, _ := strings.Cut(at, " ")
	if internal != "registry.example/team/again" || strings.HasPrefix(reference, "registry.example/") ||
		!strings.Contains(reference, "/team/again@") {
		t.Errorf("the stream has the image from %s; the internal registry has %s", reference, internal)
	}
}

func (s *streamSite) listed(t *testing.T, _, _ string) {
	image := s.digest("team/app", "1")
	entry := ocispec.Descriptor{MediaType: ocispec.MediaTypeImageManifest, Digest: digest.Digest(image), Size: 1}
	index := ocitest.Index(ocitest.Image{Descriptor: entry}).Push(t, s.Target(), "team/app", "list")
	s.becomes(t, "the stream has the index", func() bool { return len(s.history("team", "app", "list")) == 1 })
	text, err := s.kubectl("get", "images.image.openshift.io", index.Digest.String(),
		"--output", "jsonpath={.dockerImageManifests[0].digest} {.dockerImageManifests[0].architecture}")
	if err != nil || text != image+" unknown" {
		t.Errorf("the Image has %q (%v)", text, err)
	}
}

func (s *streamSite) made(t *testing.T, _, _ string) {
	pusher, builder := s.account("pusher"), s.account("builder")
	s.bind("pusher", "system:image-pusher")
	s.bind("builder", "system:image-builder")
	s.image = s.Addr + "/team/built:1"
	s.cannot(pusher, "push")
	s.can(builder, "push")
	s.can(pusher, "push")
	s.plane.Apply(`{"apiVersion": "image.openshift.io/v1", "kind": "ImageStream",
		"metadata": {"namespace": "team", "name": "ready"}}`)
	s.image = s.Addr + "/team/ready:1"
	s.can(pusher, "push")
	s.becomes(t, "streams have what was pushed", func() bool {
		return len(s.history("team", "built", "1")) == 1 && len(s.history("team", "ready", "1")) == 1
	})
}

func (s *streamSite) tagged(t *testing.T, one, two string) {
	s.push(two, "team/app:2")
	first, second := s.digest("team/app", "1"), s.digest("team/app", "2")
	s.becomes(t, "the stream has the second", func() bool { return len(s.history("team", "app", "2")) == 1 })
	s.plane.Kubectl("create", "namespace", "prod")
	tag := func(from, digest string) {
		t.Helper()
		s.plane.Apply(`{"apiVersion": "image.openshift.io/v1", "kind": "ImageStream",
			"metadata": {"namespace": "prod", "name": "app"}, "spec": {"tags": [{"name": "live", "from": {
				"kind": "ImageStreamImage", "namespace": "` + from + `", "name": "app@` + digest + `"}}]}}`)
	}
	tag("team", first)
	if got := s.digest("prod/app", "live"); got != first { // at once, whoever has seen the stream by now
		t.Errorf("prod/app:live names %q, want %s", got, first)
	}
	s.command("skopeo", "copy", "--insecure-policy", "--src-creds", s.User+":"+s.Password, "--src-cert-dir", s.certs,
		"docker://"+s.Addr+"/prod/app:live", "oci:"+t.TempDir())
	tag("team", second)
	s.becomes(t, "prod/app:live follows", func() bool { return s.digest("prod/app", "live") == second })
	s.push(one, "prod/app:live") // the last word is the one that reaches the stream last
	s.becomes(t, "the stream follows", func() bool {
		h := s.history("prod", "app", "live")
		return len(h) > 0 && h[0] == first
	})
	if got := s.digest("prod/app", "live"); got != first {
		t.Errorf("the tag went back to %s", got)
	}
}

func (s *streamSite) deleted(t *testing.T, _, _ string) {
	s.plane.Kubectl("delete", "--raw", "/apis/image.openshift.io/v1/namespaces/team/imagestreamtags/app:2")
	s.becomes(t, "team/app:2 is gone here", func() bool { return s.digest("team/app", "2") == "" })
	req, err := http.NewRequestWithContext(t.Context(), http.MethodDelete, s.URL+"/v2/team/app/manifests/1", nil)
	if err != nil {
		t.Fatal(err)
	}
	req.SetBasicAuth(s.User, s.Password)
	resp, err := s.Client().Do(req)
	if err != nil {
		t.Fatal(err)
	}
	_ = resp.Body.Close()
	s.becomes(t, "team/app:1 is gone there", func() bool { return len(s.history("team", "app", "1")) == 0 })
}

func (s *streamSite) refused(t *testing.T, one, _ string) {
	s.push(one, "nowhere/app:1")
	s.becomes(t, "it is set aside", func() bool { return strings.Contains(s.kube("status"), "nowhere/app:1") })
	s.push(one, "team/app:3")
	s.becomes(t, "others are not held up", func() bool { return len(s.history("team", "app", "3")) == 1 })
	if out := s.kube("retry"); !strings.HasPrefix(out, "1 ") {
		t.Errorf("kube retry: %s", out)
	}
	s.plane.Kubectl("create", "namespace", "nowhere")
	s.becomes(t, "it arrives when it can", func() bool { return len(s.history("nowhere", "app", "1")) == 1 })
}

func (s *streamSite) limited(t *testing.T, one, _ string) {
	s.plane.Apply(`{"apiVersion": "v1", "kind": "LimitRange", "metadata": {"name": "small-images", "namespace": "team"},
		"spec": {"limits": [{"type": "openshift.io/Image", "max": {"storage": "1"}}]}}`)
	pushed := func(tag string) error {
		_, err := s.run("skopeo", "copy", "--insecure-policy", "--dest-creds", s.User+":"+s.Password,
			"--dest-cert-dir", s.certs, "oci:"+one, "docker://"+s.Addr+"/team/limited"+tag)
		return err
	}
	tries := 0
	var refused error
	s.becomes(t, "a push is refused", func() bool {
		tries++
		refused = pushed(fmt.Sprintf("%d:1", tries))
		return refused != nil
	})
	if !strings.Contains(refused.Error(), "exceeded limit range small-images") {
		t.Errorf("the client shows %v", refused)
	}
	s.plane.Kubectl("delete", "limitrange", "small-images", "--namespace", "team")
	s.becomes(t, "it is allowed again", func() bool { return pushed(fmt.Sprintf("%d:1", tries)) == nil })
}

func (s *streamSite) revoked(t *testing.T, one, _ string) {
	s.plane.Kubectl("delete", "clusterrolebinding", "skerry:imagestreams")
	time.Sleep(2 * time.Second) //nolint:forbidigo // for so long API servers remember what was allowed
	s.push(one, "team/app:r")
	s.becomes(t, "it is set aside", func() bool { return strings.Contains(s.kube("status"), "team/app:r") })
	s.becomes(t, "the status warns", func() bool { return strings.Contains(s.status(), "may not read namespaces") })
	s.plane.Kubectl("apply", "--filename", filepath.Join(skerry.ModuleRoot(t), "packaging", "kubernetes", "access.yaml"))
	s.becomes(t, "it arrives when it may", func() bool { return len(s.history("team", "app", "r")) == 1 })
}

// gone: a push that comes after a deletion makes a new stream, which has nothing of the old one.
func (s *streamSite) gone(t *testing.T, one, two string) {
	s.push(one, "team/gone:1")
	s.becomes(t, "the stream has the image", func() bool { return len(s.history("team", "gone", "1")) == 1 })
	s.plane.Kubectl("delete", "--raw", "/apis/image.openshift.io/v1/namespaces/team/imagestreams/gone")
	s.plane.Kubectl("delete", "namespace", "nowhere")
	s.becomes(t, "the tags are gone with their streams", func() bool {
		return s.digest("team/gone", "1") == "" && s.digest("nowhere/app", "1") == ""
	})
	s.plane.Kubectl("create", "namespace", "nowhere")
	s.push(two, "team/gone:2")
	s.push(two, "nowhere/app:2")
	for _, name := range []string{"team/gone", "nowhere/app"} {
		namespace, stream, _ := strings.Cut(name, "/")
		s.becomes(t, name+" has the new tag", func() bool { return len(s.history(namespace, stream, "2")) == 1 })
		if old := s.history(namespace, stream, "1"); len(old) > 0 {
			t.Errorf("%s:1 is back: %s", name, old)
		}
	}
}

func (s *streamSite) faulty(t *testing.T, one, two string) {
	for n, status := range []int{409, 429, 500, 503} {
		tag := fmt.Sprint("f", n)
		s.images.Fail(
			plane.Fault{Resource: "imagestreammappings", Status: status, Times: 1},
			plane.Fault{Resource: "imagestreammappings", Status: status, Times: 1, After: true},
		)
		s.push(one, "team/app:"+tag)
		s.becomes(t, fmt.Sprint("it arrives in spite of ", status), func() bool {
			return len(s.history("team", "app", tag)) > 0
		})
	}
	s.images.Fail()
	s.images.ExpireWatches()
	s.push(two, "team/app:f0")
	s.push(one, "team/app:f0")
	s.becomes(t, "three pushes are three items", func() bool { return len(s.history("team", "app", "f0")) == 3 })
}

func (s *streamSite) outage(t *testing.T, one, two string) {
	s.images.Stop()
	s.plane.StopServer()
	const pushes = 5
	for range pushes {
		s.push(one, "team/app:o")
		s.push(two, "team/app:o")
	}
	s.Kill()
	if err := s.TryRestart(); err != nil {
		t.Fatal(err)
	}
	s.push(one, "team/app:o")
	s.plane.StartServer()
	s.images.Start()
	want := s.digest("team/app", "o")
	s.becomes(t, "all arrive", func() bool { return len(s.history("team", "app", "o")) >= 2*pushes+1 })
	if h := s.history("team", "app", "o"); len(h) != 2*pushes+1 || h[0] != want || h[1] == want {
		t.Errorf("history %s, want %d items, the newest %s", h, 2*pushes+1, want)
	}
	if got := s.digest("team/app", "o"); got != want {
		t.Errorf("the tag moved to %s", got)
	}
}
