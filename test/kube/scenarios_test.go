//go:build kube

package kube

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/test/kube/plane"
	"skerry.dev/skerry/test/skerry"
)

// TestInPlaceOfOpenShiftsRegistry has the scenarios in which users expect what the integrated registry does.
func TestInPlaceOfOpenShiftsRegistry(t *testing.T) {
	t.Parallel()
	r := newReplacement(t)
	r.project("limited") // first, because a limit takes some seconds
	r.api.must("POST", "/api/v1/namespaces/limited/limitranges", `{"metadata": {"name": "few"}, "spec": {"limits": [
		{"type": "openshift.io/ImageStream", "max": {"openshift.io/image-tags": "1", "openshift.io/images": "2"}}]}}`)
	for _, s := range []struct {
		name string
		run  func(*replacement)
	}{
		{"the migration ends with a clean check", (*replacement).migration},
		{"a stream has a push when it returns", (*replacement).pushes},
		{"layers come from the present source", (*replacement).sources},
		{"a promoted import uses its own secret", (*replacement).ownSecret},
		{"the next owner of a name gets nothing", (*replacement).nextOwner},
		{"a rollback works after missed promotions", (*replacement).rollback},
		{"one promotion gives one image", (*replacement).forgery},
		{"a missed deletion stays, unless the cluster was restored", (*replacement).missedDeletions},
		{"a late push does not lock the next project", (*replacement).latePush},
		{"an imported tag can be pushed and imported again", (*replacement).repeatedImports},
		{"limits count as the API server counts", (*replacement).limits},
		{"the status has the permissions that older manifests lack", (*replacement).olderRoles},
	} {
		t.Run(s.name, func(t *testing.T) { s.run(r.in(t)) })
	}
}

// inVolume writes an image as OpenShift's registry stores it: without a tag.
func (r *replacement) inVolume(dir, repo, name string) (digest string) {
	config := `{"architecture": "amd64", "os": "linux", "author": "` + name + `"}`
	manifest := fmt.Sprintf(`{"schemaVersion": 2, "layers": [], "mediaType": "application/vnd.oci.image.manifest.v1+json",
		"config": {"mediaType": "application/vnd.oci.image.config.v1+json", "digest": %q, "size": %d}}`,
		hash(config), len(config))
	top := filepath.Join(dir, "docker/registry/v2")
	for links, text := range map[string]string{"_layers": config, "_manifests/revisions": manifest} {
		hex := strings.TrimPrefix(hash(text), "sha256:")
		write(r.t, filepath.Join(top, "blobs/sha256", hex[:2], hex, "data"), text, 0o600)
		write(r.t, filepath.Join(top, "repositories", repo, links, "sha256", hex, "link"), hash(text), 0o600)
	}
	return hash(manifest)
}

func (r *replacement) migration() {
	dir, built, shipped := r.t.TempDir(), r.project("built"), r.project("shipped")
	one, two := r.inVolume(dir, "built/app", "one"), r.inVolume(dir, "built/app", "two")
	leftover := r.inVolume(dir, "built/app", "of an earlier owner")
	r.spec("built", "")
	for _, d := range []string{one, two} {
		r.mapping("built", d, r.host+"/built/app@"+d)
		r.promote("built", "@"+d, "shipped")
	}
	r.prints("kube status", 0, "2 tags without the image", "shipped/app:v")
	r.becomes(r.t, "the status has the tags", func() bool {
		out, _ := r.skerry("status")
		return strings.Contains(out, "StreamTagsBehind")
	})
	r.prints("kube check", 3, "4 problems", "built/app:v (history)", "Missing")
	defer r.images.Fail()
	r.images.Fail(plane.Fault{Verb: "get", Resource: "imagestreams", Status: http.StatusInternalServerError})
	r.prints("kube check", 3, "Unknown")
	r.images.Fail()
	r.prints("kube check nowhere", 1, "no such project")
	r.prints("bundle load --streams "+dir, 0, "kube check")
	r.becomes(r.t, "the tags follow without a pull", func() bool {
		return strings.Contains(r.kube("status"), "follow their image streams")
	})
	r.prints("kube check", 0, "4 references of 2 image streams: all can be pulled")
	r.gets(shipped, "shipped/app/manifests/"+one, http.StatusOK, "")
	r.gets(built, "built/app/manifests/"+leftover, http.StatusNotFound, "")

	r.images.Fail(plane.Fault{Verb: "get", Resource: "imagestreams", Status: http.StatusInternalServerError})
	r.prints("kube check", 0, "4 references") // complete streams need only the list
	r.images.Fail(plane.Fault{Verb: "list", Resource: "imagestreams", Status: http.StatusInternalServerError})
	r.prints("kube check", 1, "list image streams")
	r.prints("kube status", 0, "unknown: list image streams")
}

func (r *replacement) pushes() {
	r.project("ci")
	push := func(layer string) {
		r.t.Helper()
		began := time.Now()
		r.must(r.Push("ci/app", "v", []byte(layer)))
		quick := time.Since(began) < 1500*time.Millisecond // on a slower machine, a push may stop waiting
		got := r.newest("ci/app", "v")
		d := r.digest("ci/app", "v")
		if quick && got != d {
			r.t.Errorf("after the push of %q, the stream has %v, want %s", layer, got, d)
		}
		r.becomes(r.t, "the push arrives", func() bool { return r.newest("ci/app", "v") == d })
	}
	push("first")
	r.images.Fail(plane.Fault{Resource: "imagestreammappings", Status: http.StatusConflict, Times: 1})
	push("after a conflict")
	r.mapping("ci", hash("lost"), r.host+"/ci/app@"+hash("lost"))
	push("after a conflict") // the tag here has this image already

	r.images.Fail(plane.Fault{Status: http.StatusServiceUnavailable})
	r.must(r.Push("ci/app", "v", []byte("without the API")))
	d := r.digest("ci/app", "v")
	r.images.Fail()
	r.becomes(r.t, "the push arrives later", func() bool { return r.history("ci", "app", "v")[0] == d })
}

// imports leaves what OpenShift's importer leaves, and waits for the manifest.
func (r *replacement) imports(namespace, source, digest string, insecure bool) {
	r.spec(namespace, fmt.Sprintf(`, "from": {"kind": "DockerImage", "name": "%s:1"}, "importPolicy": {"insecure": %v}`,
		source, insecure))
	r.mapping(namespace, digest, source+"@"+digest)
	r.serves(namespace, digest)
}

func (r *replacement) sources() {
	far, token := skerry.Start(r.t, skerry.Options{}), r.project("moving")
	r.secret("moving", far)
	d := r.put(far, "old/app", "1", "moved layer")
	r.put(far, "new/app", "1", "moved layer")
	r.imports("moving", far.Addr+"/old/app", d, true)
	r.prints("kube check moving", 0, "all can be pulled")

	layer := "moving/app/blobs/" + hash("moved layer")
	r.imports("moving", far.Addr+"/old/app", d, false)
	r.gets(token, layer, http.StatusServiceUnavailable, "certificate")
	r.imports("moving", far.Addr+"/gone/app", d, true)
	r.gets(token, layer, http.StatusNotFound, "gone/app")
	r.prints("kube check moving", 3, "Missing", "is not here")
	r.imports("moving", far.Addr+"/new/app", d, true)
	r.gets(token, layer, http.StatusOK, "moved layer")
}

func (r *replacement) ownSecret() {
	far := skerry.Start(r.t, skerry.Options{})
	for _, name := range []string{"vendor", "customer"} {
		r.project(name)
		r.secret(name, far)
	}
	d := r.put(far, "up/app", "1", "private layer")
	r.imports("vendor", far.Addr+"/up/app", d, true)
	r.promote("vendor", "@"+d, "customer")
	r.serves("customer", d)
	r.stopped(func() { r.api.must("DELETE", "/api/v1/namespaces/vendor/secrets/up", "") })
	r.must(r.Pull("customer/app", "v", []byte("private layer")))
}

func (r *replacement) nextOwner() {
	var d string
	for _, name := range []string{"seen", "unseen"} {
		r.project(name)
		d = r.put(r.Server, name+"/app", "v", "of Alice")
	}
	r.put(r.Server, "unseen/no/stream", "v", "of Alice")
	r.api.must("DELETE", "/api/v1/namespaces/seen", "")
	r.serves("seen", "")
	r.stopped(func() {
		r.plane.Kubectl("delete", "namespace", "--ignore-not-found", "seen", "unseen")
		r.project("unseen")
	})
	tokens := map[string]string{
		"seen": r.project("seen"), "unseen": r.plane.Kubectl("create", "token", "editor", "--namespace", "unseen"),
	}
	for name, token := range tokens {
		for _, path := range []string{"manifests/v", "manifests/" + d, "blobs/" + hash("of Alice"), "tags/list"} {
			r.gets(token, name+"/app/"+path, http.StatusNotFound, "")
		}
		if old := r.history(name, "app", "v"); old != nil {
			r.t.Errorf("the new project %s has the old stream: %v", name, old)
		}
		r.image = r.Addr + "/" + name + "/app:own"
		r.can(token, "push")
	}
	r.gets(tokens["unseen"], "unseen/no/stream/manifests/v", http.StatusForbidden, "skerry kube adopt unseen")
	r.prints("kube status", 0, "skerry kube adopt unseen")
	r.prints("status", 0, "RepositoriesLocked")
	r.prints("kube adopt --all --dry-run", 0, "would be adopted")
	r.prints("kube adopt unseen", 0, "adopted")
	r.prints("mv unseen/app no-project/app", 1, "belongs to an OpenShift project")
	r.gets(tokens["unseen"], "unseen/no/stream/manifests/v", http.StatusOK, "")
	r.becomes(r.t, "the stream gets the old tag", func() bool { return len(r.history("unseen", "app", "v")) == 1 })
	r.gets(tokens["seen"], "seen/app/manifests/"+d, http.StatusNotFound, "")
}

func (r *replacement) rollback() {
	r.project("dev")
	prod := r.project("prod")
	var all []string
	for _, name := range []string{"1", "2", "3"} {
		all = append(all, r.put(r.Server, "dev/app", name, name))
	}
	r.stopped(func() {
		for _, d := range all {
			r.promote("dev", "@"+d, "prod")
		}
	})
	r.serves("prod", all[2])
	r.promote("prod", "@"+all[0], "prod")
	r.becomes(r.t, "an Event reports the tag", func() bool {
		return at(r.api.must("GET", "/api/v1/namespaces/prod/events", ""), "items.0.reason") == "TagNotFollowed"
	})
	r.grant("dev", "system:image-puller", "system:serviceaccounts:prod")
	r.serves("prod", all[0])
	r.gets(prod, "prod/app/manifests/"+all[1], http.StatusOK, "")
	r.prints("kube check prod", 0, "all can be pulled")
}

// forgery promotes while the registry is stopped, so that only the streams can tell what was promoted.
func (r *replacement) forgery() {
	r.project("source")
	other, given := r.put(r.Server, "source/app", "v", "other"), r.put(r.Server, "source/app", "v", "given")
	tokens := map[string]string{"by-digest": r.project("by-digest"), "by-tag": r.project("by-tag")}
	r.stopped(func() {
		r.promote("source", "@"+given, "by-digest")
		r.promote("source", ":v", "by-tag")
	})
	for name, token := range tokens {
		r.serves(name, given)
		r.mapping(name, other, r.host+"/"+name+"/app@"+given) // replaces the image of the promoted item
		r.prints("kube check "+name, 3, "Missing")
		r.gets(token, name+"/app/manifests/"+other, http.StatusNotFound, "")
		r.mapping(name, other, r.host+"/source/app@"+other)
		r.prints("kube check "+name, 3, "Missing")
		r.serves(name, given)
	}
}

func (r *replacement) limits() {
	for tag, layer := range map[string]string{"a": "one", "b": "two", "c": "two"} {
		r.put(r.Server, "limited/app", tag, layer)
	}
	rejects := func(repo, text string) bool {
		err := r.Push(repo, "d", []byte("three"))
		return err != nil && strings.Contains(err.Error(), "403") && strings.Contains(err.Error(), text)
	}
	r.becomes(r.t, "a third image is rejected", func() bool { return rejects("limited/app", "exceeded limit range few") })
	r.api.must("DELETE", inProject("limited")+"imagestreamtags/app:a", "")
	r.put(r.Server, "limited/app", "d", "three")

	const quotas, one = "/api/v1/namespaces/limited/resourcequotas", `{"openshift.io/imagestreams": "1"}`
	r.api.must("POST", quotas, `{"metadata": {"name": "one"}, "spec": {"hard": `+one+`}}`)
	r.api.must("PATCH", quotas+"/one/status", `{"status": {"hard": `+one+`, "used": `+one+`}}`)
	tries := 0
	r.becomes(r.t, "another stream is rejected", func() bool {
		tries++
		return rejects(fmt.Sprint("limited/new", tries), "exceeded quota")
	})
	r.put(r.Server, "limited/app", "e", "three")
}
