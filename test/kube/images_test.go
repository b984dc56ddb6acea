//go:build kube

package kube

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/test/await"
)

// A fact is something that OpenShift's API for images does, and where that is known from:
// "seen" is of a cluster, file names are below pkg/image in openshift/openshift-apiserver.
type fact struct {
	says   string
	known  string
	as     string // service account of the namespace; the administrator when empty
	do     string // method and path
	body   string
	status int
	want   have // in the answer, by path
}

// TestImageAPI holds the API for images to what is known of OpenShift's. The facts are in
// order: each builds on those before it.
func TestImageAPI(t *testing.T) {
	t.Parallel()
	a := newImageAPI(t)
	one, two, three := newPicture(t), newPicture(t), newPicture(t)
	list := newList(t, one, three)
	for _, name := range []string{one.digest, two.digest, three.digest, list.digest, "{ns}-x", "{ns}-y", "{ns}-z"} {
		t.Cleanup(func() { a.do("", "DELETE", "/apis/image.openshift.io/v1/images/"+name, "") })
	}
	registry := internalRegistry
	if a.plane == nil {
		registry = "" // whatever it has, it is taken from the first stream
	}
	expand := func() *strings.Replacer {
		return strings.NewReplacer("{one object}", one.object, "{two object}", two.object, "{list object}", list.object,
			"{three object}", three.object, "{one}", one.digest, "{two}", two.digest, "{three}", three.digest,
			"{list}", list.digest, "{config}", one.config, "{layer}", one.layer, "{size}", fmt.Sprint(one.size),
			"{registry}", registry)
	}
	a.prepareProjects()
	for _, group := range imageFacts() {
		ok := t.Run(group.name, func(t *testing.T) {
			a := a.in(t)
			for _, f := range group.facts {
				r := expand()
				method, path, _ := strings.Cut(r.Replace(f.do), " ")
				status, answer := a.do(f.as, method, path, r.Replace(f.body))
				if repository, ok := at(answer, "status.dockerImageRepository").(string); ok && registry == "" {
					registry, _, _ = strings.Cut(repository, "/")
					r = expand()
				}
				if status != f.status {
					t.Errorf("%s (%s): %s: %d, want %d: %v", f.says, f.known, f.do, status, f.status, answer)
				}
				for _, key := range slices.Sorted(maps.Keys(f.want)) {
					want := a.names.Replace(r.Replace(f.want[key]))
					if got := fmt.Sprint(at(answer, r.Replace(key))); got != want {
						t.Errorf("%s (%s): %s: %s is %q, want %q", f.says, f.known, f.do, key, got, want)
					}
				}
			}
		})
		if !ok {
			return // what follows builds on it
		}
	}
	a.must("DELETE", "/api/v1/namespaces/{ns}-other", "") // which takes a while
	t.Run("watches", a.watches)
	t.Run("pull secrets", a.secrets)
	if a.plane != nil { // a real cluster takes no orders from a test
		t.Run("faults", a.faults)
		t.Run("custom resources", a.customResources)
	}
	t.Run("a namespace takes its streams along", a.gone)
}

// gone: {ns}-other was deleted, and what was in it.
func (a *imageAPI) gone(t *testing.T) {
	a = a.in(t)
	await.Within(time.Minute).Every(pause).Success(t, "the deletion of the namespace", func() error {
		if status, answer := a.do("", "GET", "/api/v1/namespaces/{ns}-other", ""); status != http.StatusNotFound {
			return fmt.Errorf("%d %v", status, answer)
		}
		return nil
	})
	status, answer := a.do("", "GET", "/apis/image.openshift.io/v1/namespaces/{ns}-other/imagestreams/mine", "")
	if status != http.StatusNotFound {
		t.Errorf("its stream is still there: %d %v", status, answer)
	}
}

// have is what an answer has, by path.
type have map[string]string

type factGroup struct {
	name  string
	facts []fact
}

func imageFacts() []factGroup {
	return []factGroup{
		{"pushes", pushFacts()},
		{"images", objectFacts()},
		{"streams", streamFacts()},
		{"histories", historyFacts()},
		{"tags", tagFacts()},
		{"promotions", promotionFacts()},
		{"limits", limitFacts()},
	}
}

const (
	absent  = "<nil>"
	mapping = "apiserver/registry/imagestreammapping/rest.go"
	stream  = "apiserver/registry/imagestream/strategy.go"
	history = "apiserver/internalimageutil/helpers.go"
	image   = "apiserver/registry/image/strategy.go"
	istag   = "apiserver/registry/imagestreamtag/rest.go"
	roles   = "roles of cluster-image-registry-operator and pkg/bootstrappolicy"
	common  = "k8s.io/apiserver"
)

func pushFacts() []fact {
	push := func(image, stream, tag string) string {
		return fmt.Sprintf(`{"metadata": {"name": %q}, "tag": %q, "image": {%s object}}`, stream, tag, image)
	}
	return []fact{
		{
			says: "a mapping needs its stream", known: "seen", as: "registry", do: "POST imagestreammappings",
			body: push("one", "app", "v1"), status: 404,
			want: have{
				"kind": "Status", "reason": "NotFound", "details.kind": "imagestreammappings", "details.name": "app",
				"details.group": "image.openshift.io",
			},
		},
		{
			says: "the registry may not make streams", known: "seen; " + roles, as: "registry",
			do: "POST imagestreams", body: `{"metadata": {"name": "app"}}`, status: 403,
			want: have{"reason": "Forbidden"},
		},
		{
			says: "who builds may not map", known: "seen; " + roles, as: "builder", do: "POST imagestreammappings",
			body: push("one", "app", "v1"), status: 403,
		},
		{
			says: "who builds may make streams", known: "seen; " + roles, as: "builder", do: "POST imagestreams",
			body: `{"metadata": {"name": "app"}}`, status: 201,
			want: have{"status.dockerImageRepository": "{registry}/{ns}/app"},
		},
		{
			says: "a mapping makes an event", known: "seen", as: "registry", do: "POST imagestreammappings",
			body: push("one", "app", "v1"), status: 201, want: have{"kind": "Status", "status": "Success"},
		},
		{
			says: "the event names stream and image", known: mapping, do: "GET imagestreams/app",
			status: 200,
			want: have{
				"status.tags.0.tag": "v1", "status.tags.0.items.#": "1", "status.tags.0.items.0.image": "{one}",
				"spec.tags": absent,
				"status.tags.0.items.0.dockerImageReference": internalRegistry + "/{ns}/app@{one}",
			},
		},
		{
			says: "another push comes first", known: "seen", as: "registry", do: "POST imagestreammappings",
			body: push("two", "app", "v1"), status: 201,
		},
		{
			says: "and is the tag now", known: "seen", do: "GET imagestreams/app", status: 200,
			want: have{"status.tags.0.items.0.image": "{two}", "status.tags.0.items.1.image": "{one}"},
		},
		{
			says: "the same again changes nothing", known: history, as: "registry", do: "POST imagestreammappings",
			body: push("two", "app", "v1"), status: 201,
		},
		{
			says: "nothing changed", known: history, do: "GET imagestreams/app", status: 200,
			want: have{"status.tags.0.items.#": "2"},
		},
		{
			says: "an Image can be deleted while a tag names it", known: image,
			do: "DELETE /apis/image.openshift.io/v1/images/{two}", status: 200,
		},
		{
			says: "a repeated mapping", known: mapping, as: "registry", do: "POST imagestreammappings",
			body: push("two", "app", "v1"), status: 201,
		},
		{
			says: "creates it again", known: mapping, do: "GET /apis/image.openshift.io/v1/images/{two}", status: 200,
		},
		{
			says: "an image of the registry's is each stream's own", known: mapping, do: "POST imagestreams",
			body: `{"metadata": {"name": "copy"}}`, status: 201,
		},
		{
			says: "mapped to another stream", known: mapping, as: "registry", do: "POST imagestreammappings",
			body: push("one", "copy", "v1"), status: 201,
		},
		{
			says: "it is there too", known: mapping, do: "GET imagestreams/copy", status: 200,
			want: have{"status.tags.0.items.0.dockerImageReference": "{registry}/{ns}/copy@{one}"},
		},
		{
			says: "a mapping names a tag", known: "apis/image/validation/validation.go", as: "registry",
			do: "POST imagestreammappings", body: push("one", "app", ""), status: 422,
			want: have{"reason": "Invalid", "details.causes.0.field": "tag"},
		},
		{
			says: "mappings are kept nowhere", known: mapping, do: "GET imagestreammappings", status: 405,
		},
		{
			says: "there must be a namespace", known: common,
			do:   "POST /apis/image.openshift.io/v1/namespaces/{ns}-none/imagestreammappings",
			body: push("one", "app", "v1"), status: 404, want: have{"details.kind": "namespaces"},
		},
	}
}

func objectFacts() []fact {
	return []fact{
		{
			says: "the server reads manifest and configuration, and keeps neither", known: image,
			do: "GET /apis/image.openshift.io/v1/images/{one}", status: 200,
			want: have{
				"dockerImageManifest": absent, "dockerImageConfig": absent, "dockerImageMetadataVersion": "1.0",
				"dockerImageMetadata.kind": "DockerImage", "dockerImageMetadata.apiVersion": "image.openshift.io/1.0",
				"dockerImageMetadata.Id": "{config}", "dockerImageMetadata.Size": "{size}",
				"dockerImageMetadata.Architecture": "arm64", "dockerImageMetadata.Created": "2024-01-02T03:04:05Z",
				"dockerImageLayers.0.name": "{layer}", "dockerImageLayers.0.size": "1000",
			},
		},
		{
			says: "an image is there once", known: common, as: "", do: "POST /apis/image.openshift.io/v1/images",
			body: "{one object}", status: 409, want: have{"reason": "AlreadyExists"},
		},
		{
			says:  "images by digest come without a tag",
			known: "openshift/image-registry pkg/dockerregistry/server/manifestservice.go",
			do:    "POST /apis/image.openshift.io/v1/images", body: "{three object}", status: 201,
		},
		{
			says: "a list of images", known: image, as: "registry", do: "POST imagestreammappings",
			body: `{"metadata": {"name": "app"}, "tag": "list", "image": {list object}}`, status: 201,
		},
		{
			says: "names its members", known: image, do: "GET /apis/image.openshift.io/v1/images/{list}", status: 200,
			want: have{
				"dockerImageManifests.#": "2", "dockerImageManifests.1.digest": "{three}",
				"dockerImageManifests.1.architecture": "a1", "dockerImageManifests.1.os": "linux",
				"dockerImageManifests.1.manifestSize": "500", "dockerImageManifest": absent,
			},
		},
	}
}

func streamFacts() []fact {
	return []fact{
		{
			says: "names are those of repositories", known: "apis/image/validation/validation.go",
			do: "POST imagestreams", body: `{"metadata": {"name": "App"}}`, status: 422,
			want: have{"reason": "Invalid"},
		},
		{
			says: "there is one of a name", known: common, do: "POST imagestreams",
			body: `{"metadata": {"name": "app"}}`, status: 409, want: have{"reason": "AlreadyExists"},
		},
		{
			says: "an update says of what version", known: stream, do: "PUT imagestreams/app",
			body: `{"metadata": {"name": "app"}}`, status: 422,
		},
		{
			says: "and it must be the last one", known: common, do: "PUT imagestreams/app",
			body: `{"metadata": {"name": "app", "resourceVersion": "1"}}`, status: 409,
			want: have{"reason": "Conflict"},
		},
		{
			says: "users do not write the status", known: stream, do: "PATCH imagestreams/copy",
			body: `{"status": {"tags": []}}`, status: 200, want: have{"status.tags.0.tag": "v1"},
		},
		{
			says: "deleted is gone", known: common, do: "DELETE imagestreams/copy", status: 200,
		},
		{
			says: "and not there", known: common, do: "GET imagestreams/copy", status: 404,
			want: have{"details.kind": "imagestreams"},
		},
	}
}

// historyFacts are about images that nobody's registry manages.
func historyFacts() []fact {
	push := func(image, reference string) string {
		return fmt.Sprintf(`{"metadata": {"name": "plain"}, "tag": "1", "image": {
			"metadata": {"name": "{ns}-%s"}, "dockerImageReference": "quay.io/some/%s"}}`, image, reference)
	}
	return []fact{
		{
			says: "a stream", known: common, do: "POST imagestreams", body: `{"metadata": {"name": "plain"}}`, status: 201,
		},
		{
			says: "an image from elsewhere", known: history, do: "POST imagestreammappings", body: push("x", "thing:1"),
			status: 201,
		},
		{
			says: "another image from the same place", known: history, do: "POST imagestreammappings",
			body: push("y", "thing:1"), status: 201,
		},
		{
			says: "takes its place", known: history, do: "GET imagestreams/plain", status: 200,
			want: have{"status.tags.0.items.#": "1", "status.tags.0.items.0.image": "{ns}-y"},
		},
		{
			says: "the same image from another place", known: history, do: "POST imagestreammappings",
			body: push("y", "thing:2"), status: 201,
		},
		{
			says: "does not make history either", known: history, do: "GET imagestreams/plain", status: 200,
			want: have{
				"status.tags.0.items.#": "1", "status.tags.0.items.0.dockerImageReference": "quay.io/some/thing:2",
			},
		},
		{
			says: "another image from another place", known: history, do: "POST imagestreammappings",
			body: push("x", "thing:3"), status: 201,
		},
		{
			says: "does", known: history, do: "GET imagestreams/plain", status: 200,
			want: have{"status.tags.0.items.#": "2", "status.tags.0.items.1.image": "{ns}-y"},
		},
		{
			says: "layers are taken for the newest first, when nobody says", known: history,
			do: "POST /apis/image.openshift.io/v1/images", status: 201,
			body: `{"metadata": {"name": "{ns}-z"}, "dockerImageReference": "quay.io/some/thing:4",
				"dockerImageManifestMediaType": "application/vnd.docker.distribution.manifest.v2+json",
				"dockerImageManifest": "{\"schemaVersion\": 2}",
				"dockerImageLayers": [{"name": "a", "size": 1, "mediaType": "m"}, {"name": "b", "size": 1, "mediaType": "m"}]}`,
			want: have{"dockerImageLayers.0.name": "b", "dockerImageLayers.1.name": "a"},
		},
		{
			says: "what has no configuration has no metadata, and is kept", known: image,
			do: "GET /apis/image.openshift.io/v1/images/{ns}-z", status: 200,
			want: have{"dockerImageMetadata.Id": "", "dockerImageMetadata.Size": absent},
		},
	}
}

func tagFacts() []fact {
	return []fact{
		{
			says: "a deleted tag", known: istag, as: "registry", do: "DELETE imagestreamtags/app:list", status: 200,
			want: have{"status": "Success"},
		},
		{
			says: "is gone from the stream", known: istag, do: "GET imagestreams/app", status: 200,
			want: have{"status.tags.#": "1", "status.tags.0.tag": "v1"},
		},
		{
			says: "and is not deleted twice", known: istag, as: "registry", do: "DELETE imagestreamtags/app:list",
			status: 404, want: have{"details.kind": "imagestreamtags", "details.name": "app:list"},
		},
		{
			says: "its image stays", known: istag, do: "GET /apis/image.openshift.io/v1/images/{list}", status: 200,
		},
		{
			says: "a tag can name an image of another namespace", known: stream,
			do: "POST /apis/image.openshift.io/v1/namespaces/{ns}-other/imagestreams", status: 201,
			body: `{"metadata": {"name": "mine"}, "spec": {"tags": [{"name": "1",
				"from": {"kind": "ImageStreamImage", "namespace": "{ns}", "name": "app@{one}"}}]}}`,
			want: have{
				"status.tags.0.items.0.image": "{one}", "spec.tags.0.referencePolicy.type": "Source",
				"status.tags.0.items.0.dockerImageReference": "{registry}/{ns}-other/mine@{one}",
			},
		},
	}
}
