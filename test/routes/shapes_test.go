package routes

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/test/skerry"
)

const foreignType = "application/vnd.docker.image.rootfs.foreign.diff.tar.gzip"

// shapes has a function for each shape of image. It pushes the image under the name of the shape.
var shapes = map[string]func(r *repository, tag string){
	"1.0.sbom": func(r *repository, tag string) { r.image(tag) },
	"signed-platforms": func(r *repository, tag string) {
		amd, arm := r.platform("amd64"), r.platform("arm64")
		for _, d := range []ocispec.Descriptor{r.index(tag, amd, arm), amd, arm} {
			r.attach(d, ".sig")
		}
		r.refer(arm)
	},
	"signed-sbom": func(r *repository, tag string) {
		image := r.image(tag)
		r.attach(r.attach(image, ".sbom"), ".sig")
		r.refer(r.attach(image, ".att"))
	},
	"chain": func(r *repository, tag string) {
		r.attach(r.refer(r.refer(r.refer(r.refer(r.image(tag))))), ".sig")
	},
	"many-referrers": func(r *repository, tag string) {
		image := r.image(tag)
		for range 17 {
			r.refer(image)
		}
	},
	"attested": func(r *repository, tag string) {
		image, attestation := r.platform("amd64"), r.image("")
		attestation.Platform = &ocispec.Platform{OS: "unknown", Architecture: "unknown"}
		attestation.Annotations = map[string]string{"vnd.docker.reference.digest": image.Digest.String()}
		r.index(tag, image, attestation)
		r.attach(attestation, ".sig")
	},
	"nested": func(r *repository, tag string) {
		inner := r.index("", r.platform("amd64"))
		r.index(tag, inner)
		r.refer(inner)
	},
	"split-directory": func(r *repository, tag string) {
		var parts []ocispec.Descriptor
		for _, name := range []string{"a", "b"} {
			file := r.blob("application/octet-stream")
			file.Annotations = map[string]string{ocispec.AnnotationTitle: name}
			part := r.put("", ocispec.MediaTypeImageManifest, fields{"config": r.blob("a/b"), "layers": []any{file}})
			part.Annotations = map[string]string{"dev.skerry.files.first": name}
			parts = append(parts, part)
		}
		r.index(tag, parts...)
	},
	"build-cache": func(r *repository, tag string) {
		r.index(tag, r.blob(ocispec.MediaTypeImageLayerGzip), r.blob("application/vnd.buildkit.cacheconfig.v0"))
	},
	"unknown-entries": func(r *repository, tag string) {
		const custom = "application/vnd.example.manifest+json"
		r.index(tag, r.blob("application/vnd.example.data"), r.put("", custom, fields{"config": r.blob("a/b")}))
	},
	"foreign": func(r *repository, tag string) { r.image(tag, r.blob(foreignType)) },
	"foreign-elsewhere": func(r *repository, tag string) {
		r.image(tag, ocispec.Descriptor{MediaType: foreignType, Digest: digest.FromString("elsewhere"), Size: 9})
	},
}

// sparse pushes an index of which one platform is missing.
func sparse(r *repository, tag string) {
	image := r.platform("amd64")
	r.attach(image, ".sig")
	r.index(tag, image, ocispec.Descriptor{
		MediaType: ocispec.MediaTypeImageManifest, Digest: digest.FromString("absent"), Size: 6,
		Platform: &ocispec.Platform{OS: "linux", Architecture: "s390x"},
	})
}

type fields = map[string]any

// A repository is filled by a test. No other repository has the same content, so no route can stand in for another.
type repository struct {
	t         *testing.T
	at        *skerry.Server
	name      string
	shape     string // that is being pushed
	parts     []part
	config    ocispec.Descriptor // of all referrers
	referrers map[digest.Digest][]ocispec.Descriptor
}

// A part is a request that the far side must answer.
type part struct {
	shape, path string
	contains    []byte
}

func fill(t *testing.T, at *skerry.Server, name string, shapes map[string]func(*repository, string)) *repository {
	r := &repository{t: t, at: at, name: name, referrers: map[digest.Digest][]ocispec.Descriptor{}}
	for shape, push := range shapes {
		r.shape = shape
		push(r, shape)
	}
	if strings.HasPrefix(name, withoutAPI) {
		parts := r.parts // the fallback indexes need not travel
		for subject, entries := range r.referrers {
			r.index("sha256-"+subject.Encoded(), entries...)
		}
		r.parts = parts
	}
	return r
}

func (r *repository) send(method, path, mediaType string, body []byte) {
	head := http.Header{"Content-Type": {mediaType}}
	if status, _, text := r.at.Do(method, "/v2/"+r.name+path, head, bytes.NewReader(body)); status != http.StatusCreated {
		r.t.Fatalf("push %s: status %d: %s", r.shape, status, text)
	}
}

func (r *repository) blob(mediaType string) ocispec.Descriptor {
	body := fmt.Appendf(nil, `{"os":"linux","architecture":"amd64","author":"%s %d"}`, r.name, len(r.parts))
	d := digest.FromBytes(body)
	r.send(http.MethodPost, "/blobs/uploads/?digest="+d.String(), "application/octet-stream", body)
	r.parts = append(r.parts, part{r.shape, "/blobs/" + d.String(), body})
	return ocispec.Descriptor{MediaType: mediaType, Digest: d, Size: int64(len(body))}
}

func (r *repository) put(tag, mediaType string, m fields) ocispec.Descriptor {
	m["schemaVersion"], m["mediaType"] = 2, mediaType
	m["annotations"] = fields{"number": fmt.Sprint(len(r.parts))}
	body, err := json.Marshal(m)
	if err != nil {
		r.t.Fatal(err)
	}
	d := digest.FromBytes(body)
	path := "/manifests/" + cmp.Or(tag, d.String())
	r.send(http.MethodPut, path, mediaType, body)
	r.parts = append(r.parts, part{r.shape, path, body})
	return ocispec.Descriptor{MediaType: mediaType, Digest: d, Size: int64(len(body))}
}

func (r *repository) image(tag string, layers ...ocispec.Descriptor) ocispec.Descriptor {
	return r.put(tag, ocispec.MediaTypeImageManifest,
		fields{"config": r.blob(ocispec.MediaTypeImageConfig), "layers": layers})
}

func (r *repository) platform(architecture string) ocispec.Descriptor {
	d := r.image("", r.blob(ocispec.MediaTypeImageLayerGzip))
	d.Platform = &ocispec.Platform{OS: "linux", Architecture: architecture}
	return d
}

func (r *repository) index(tag string, entries ...ocispec.Descriptor) ocispec.Descriptor {
	return r.put(tag, ocispec.MediaTypeImageIndex, fields{"manifests": entries})
}

func (r *repository) attach(to ocispec.Descriptor, suffix string) ocispec.Descriptor {
	return r.image("sha256-" + to.Digest.Encoded() + suffix)
}

func (r *repository) refer(to ocispec.Descriptor) ocispec.Descriptor {
	if r.config.Digest == "" {
		r.config = r.blob("application/vnd.example.report")
	}
	d := r.put("", ocispec.MediaTypeImageManifest, fields{"config": r.config, "subject": to})
	r.referrers[to.Digest] = append(r.referrers[to.Digest], d)
	r.parts = append(r.parts, part{r.shape, "/referrers/" + to.Digest.String(), []byte(d.Digest)})
	return d
}
