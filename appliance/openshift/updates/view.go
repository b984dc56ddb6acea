package updates

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/images/whole"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/oci/payload"
	"skerry.dev/skerry/appliance/openshift/release"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// The kinds of a [Lack].
const (
	LackImage            = "image"
	LackSignature        = "signature"     // of sigstore, which the machines check
	LackReleaseSignature = "GPG signature" // of a release image, which the Cluster Version Operator checks
	LackGraphData        = "graph data"
	LackObject           = "object" // the UpdateGraph is absent, or cannot be used
)

// objectName is the name of the UpdateGraph in commands.
const objectName = "updategraph/" + resource.SingleName

// A Lack is a thing that an update needs, and that is not here.
type Lack struct {
	Kind  string
	Image string // as the vendor names it; for a signature, the signed image
	Why   string
}

// A View is the state of the releases at one time. It remembers its results. Only one goroutine may use it.
type View struct {
	// Applied reports whether there is an UpdateGraph.
	Applied bool
	// Lacks are the reasons why the service is off. If there are none, it answers.
	Lacks []Lack
	// Data are the graph data, or nil if they are not here. Without an UpdateGraph, they are those of the last bundle.
	Data *release.Data

	s       *Service
	whole   whole.Checker
	version uint64 // of the object; 0 without one
	spec    resource.UpdateGraphSpec
	keys    release.Keys
	data    *graphData

	signed   []*Release // nil until they are listed
	unsigned []*Release // those that were read
	reports  map[*Release]Report
	blobs    map[digest.Digest]bool // those that were found
}

// graphData are parsed graph data. They are immutable.
type graphData struct {
	*release.Data
	digest  digest.Digest // of the manifest
	archive []byte
	problem string // why Data is nil
}

// View returns the present state. It also works without an UpdateGraph. An error means that the state is unknown.
func (s *Service) View(ctx context.Context) (*View, error) {
	v := &View{s: s, reports: map[*Release]Report{}, blobs: map[digest.Digest]bool{}}
	v.whole = whole.Checker{Meta: s.cfg.Meta, Stat: v.stat, Admission: admission.New(s.cfg.Meta)}
	object, err := s.object()
	if err != nil {
		return nil, err
	}
	if object.Version == 0 {
		v.Lacks = []Lack{{LackObject, objectName, "it is not applied: apply the file update-graph.yaml of a bundle"}}
		return v, v.loadLatest(ctx)
	}
	v.Applied, v.version = true, object.Version
	if v.spec, err = resource.ReadUpdateGraph(object.Doc); err != nil {
		v.Lacks = []Lack{{LackObject, objectName, err.Error()}}
		return v, nil
	}
	if v.keys, err = release.ParseKeys(v.spec.Keys...); err != nil {
		v.Lacks = append(v.Lacks, Lack{LackObject, objectName, "spec.keys: " + err.Error()})
	}
	repo, d := v.spec.Data()
	why, err := v.loadData(ctx, repo, d)
	if why != "" {
		v.Lacks = append(v.Lacks, Lack{LackGraphData, v.spec.GraphData, why})
	}
	return v, err
}

// Verifier returns a function that reports whether a key of the UpdateGraph has made a GPG signature of the release d.
// If there is no usable UpdateGraph, the function accepts no signature.
func (s *Service) Verifier() (func(signature []byte, d digest.Digest) bool, error) {
	object, err := s.object()
	if err != nil {
		return nil, err
	}
	var keys release.Keys
	if spec, wrong := resource.ReadUpdateGraph(object.Doc); object.Version != 0 && wrong == nil {
		keys, _ = release.ParseKeys(spec.Keys...) // the status names a key that cannot be read
	}
	return func(signature []byte, d digest.Digest) bool {
		_, wrong := keys.Verify(signature, d, s.cfg.Now())
		return wrong == nil
	}, nil
}

// object returns the stored UpdateGraph. Its Version is 0 if there is none.
func (s *Service) object() (meta.Resource, error) {
	r, err := s.cfg.Meta.Resource(resource.UpdateGraphKind, "", resource.SingleName)
	if errors.Is(err, meta.ErrNotFound) {
		return meta.Resource{}, nil
	}
	return r, err
}

// stat looks for each blob once, because the images of a release share most of their layers.
func (v *View) stat(ctx context.Context, d digest.Digest) (info blobstore.Info, err error) {
	if !v.blobs[d] {
		info, err = v.s.cfg.Stat(ctx, d)
		v.blobs[d] = err == nil
	}
	return info, err
}

// Image returns why an image cannot be pulled completely from a repository, or "" if it can. Of an index, it checks the
// images for Linux on the architectures. Without architectures, it checks all.
func (v *View) Image(ctx context.Context, repo meta.RepoName, d digest.Digest, architectures []string) (string, error) {
	return v.whole.Lacks(ctx, repo, d, platforms(architectures))
}

func platforms(architectures []string) (all []remote.Platform) {
	for _, a := range architectures {
		all = append(all, remote.Platform{OS: "linux", Architecture: a})
	}
	return all
}

// read returns a blob. If the blob is not here, or is too large, it returns the reason instead.
func (v *View) read(ctx context.Context, repo meta.RepoName, d digest.Digest, most int) ([]byte, string, error) {
	b, err := v.s.cfg.Meta.Blob(repo, d)
	if err == nil && b.Remote {
		err = meta.ErrNotFound // a request without a login must not cause a fetch
	}
	if err == nil {
		_, err = v.stat(ctx, d)
	}
	var content []byte
	if err == nil {
		content, err = v.s.cfg.Read(ctx, repo, d, most)
	}
	switch {
	case meta.Absent(err), errors.Is(err, blobstore.ErrNotFound):
		return nil, fmt.Sprintf("its blob %s is not here", d), nil
	case errors.Is(err, plain.ErrLimit):
		return nil, err.Error(), nil
	}
	return content, "", err
}

// An image is a manifest with layers.
type image struct {
	manifest.Manifest
	digest       digest.Digest
	architecture string // from the index; "" without one
}

// images returns the images of an index that are here, or the manifest itself if it is an image.
func (v *View) images(repo meta.RepoName, d digest.Digest) (all []image, index bool, err error) {
	add := func(d digest.Digest, architecture string) (manifest.Manifest, error) {
		stored, err := v.s.cfg.Meta.Manifest(repo, d)
		if meta.Absent(err) {
			return manifest.Manifest{}, nil
		}
		m := manifest.Stored(stored.Payload)
		if m.Config != nil && len(m.Layers) > 0 {
			all = append(all, image{m, d, architecture})
		}
		return m, err
	}
	top, err := add(d, "")
	for _, child := range top.Manifests {
		if p := child.Platform; err == nil && p != nil && p.OS == "linux" {
			_, err = add(child.Digest, p.Architecture)
		}
	}
	return all, top.Manifests != nil, err
}

// loadLatest sets the graph data that a bundle has brought last, if there are any.
func (v *View) loadLatest(ctx context.Context) error {
	tag, err := v.s.cfg.Meta.ResolveTag(payload.GraphDataRepository, payload.GraphDataTag)
	if err == nil {
		_, err = v.loadData(ctx, payload.GraphDataRepository, tag.Digest)
	}
	if meta.Absent(err) {
		return nil
	}
	return err
}

// loadData sets the graph data, or returns why there are none. They are in the last layer, both of the artifact that a
// bundle has and of the graph image of oc-mirror.
func (v *View) loadData(ctx context.Context, repo meta.RepoName, d digest.Digest) (why string, err error) {
	some := v.whole
	some.Some = true
	if why, err := some.Lacks(ctx, repo, d, nil); why != "" || err != nil {
		return why, err
	}
	v.s.dataMu.Lock()
	defer v.s.dataMu.Unlock()
	if v.s.data == nil || v.s.data.digest != d {
		images, _, err := v.images(repo, d)
		if err != nil || len(images) == 0 {
			return release.ErrNoData.Error(), err
		}
		last := images[0].Layers[len(images[0].Layers)-1]
		layer, why, err := v.read(ctx, repo, last.Digest, payload.GraphDataBytesMax)
		if why != "" || err != nil {
			return why, err
		}
		v.s.data = parseData(d, layer, images[0].ArtifactType == payload.GraphDataType)
	}
	v.data, v.Data = v.s.data, v.s.data.Data
	return v.data.problem, nil
}

// parseData parses a layer with graph data. The archive of an artifact stays as it is, so that the next bundle has the
// same digest.
func parseData(d digest.Digest, layer []byte, artifact bool) *graphData {
	data, err := release.ReadData(bytes.NewReader(layer))
	if err != nil {
		return &graphData{digest: d, problem: err.Error()}
	}
	if !artifact {
		layer = data.Archive()
	}
	return &graphData{Data: data, digest: d, archive: layer}
}
