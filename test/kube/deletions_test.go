//go:build kube

package kube

import (
	"net/http"
	"strings"

	"skerry.dev/skerry/test/skerry"
)

func (r *replacement) missedDeletions() {
	token := r.project("tidy")
	d := r.put(r.Server, "tidy/old", "v", "deleted")
	r.put(r.Server, "tidy/app", "v", "deleted")
	r.stopped(func() {
		r.api.must("DELETE", inProject("tidy")+"imagestreams/old", "")
		r.api.must("DELETE", inProject("tidy")+"imagestreamtags/app:v", "")
	})
	r.put(r.Server, "tidy/app", "later", "later")
	r.prints("kube status", 0, "ONLY IN THE REGISTRY", "tidy/app:v", "tidy/old:v", "skerry rm", "skerry kube retry")
	r.gets(token, "tidy/old/manifests/v", http.StatusOK, "")
	r.prints("rm tidy/app:v", 0, "")

	// A backup from before the installation has no marker.
	r.stopped(func() { r.api.must("DELETE", "/api/v1/namespaces/skerry/configmaps", "") })
	r.becomes(r.t, "a restored cluster gets the stream", func() bool { return r.newest("tidy/old", "v") == d })
	if back := r.newest("tidy/app", "v"); back != nil {
		r.t.Errorf("the deleted tag is back with %v", back)
	}
}

func (r *replacement) latePush() {
	r.project("nightly")
	r.put(r.Server, "nightly/app", "v", "first")
	r.api.must("DELETE", "/api/v1/namespaces/nightly", "")
	r.serves("nightly", "")
	r.must(r.Push("nightly/app", "v", []byte("late")))
	r.becomes(r.t, "the push counts as one without a namespace", func() bool {
		return strings.Contains(r.kube("status"), "the cluster has no namespace")
	})
	r.plane.Kubectl("delete", "namespace", "--ignore-not-found", "nightly")
	token := r.project("nightly")
	r.gets(token, "nightly/app/manifests/v", http.StatusNotFound, "")
	r.image = r.Addr + "/nightly/app:v"
	r.can(token, "push")
}

func (r *replacement) repeatedImports() {
	far, token := skerry.Start(r.t, skerry.Options{}), r.project("again")
	r.secret("again", far)
	r.gets(token, "again/app/tags/list", http.StatusNotFound, "")
	r.spec("again", "")
	r.gets(token, "again/app/tags/list", http.StatusOK, `"tags":[]`)

	source := far.Addr + "/up/app"
	d := r.put(far, "up/app", "1", "of the vendor")
	r.imports("again", source, d, true)
	r.put(r.Server, "again/app", "v", "of the vendor")
	r.becomes(r.t, "the stream points at the copy", func() bool {
		stream := r.api.must("GET", inProject("again")+"imagestreams/app", "")
		return at(stream, "status.tags.0.items.0.dockerImageReference") == r.host+"/again/app@"+d
	})
	image := "/apis/image.openshift.io/v1/images/" + d
	r.api.must("DELETE", image, "")
	r.put(r.Server, "again/app", "v", "of the vendor")
	r.becomes(r.t, "the Image is back", func() bool {
		status, _ := r.api.do("", "GET", image, "")
		return status == http.StatusOK
	})

	r.mapping("again", hash("gone"), source+"@"+hash("gone"))
	r.becomes(r.t, "the stored image is served with a warning", func() bool {
		_, header, manifest := r.Do(http.MethodGet, "/v2/again/app/manifests/v", nil, nil)
		return hash(string(manifest)) == d && strings.HasPrefix(header.Get("Warning"), "110 ")
	})
}

func (r *replacement) olderRoles() {
	r.reports("PermissionsMissing", "")
	r.stopped(func() {
		r.api.must("DELETE", "/apis/rbac.authorization.k8s.io/v1/namespaces/skerry/rolebindings/skerry:nodes", "")
	})
	r.reports("PermissionsMissing", "patch configmaps in skerry")
}
