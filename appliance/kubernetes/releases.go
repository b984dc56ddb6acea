package kubernetes

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/oci/payload"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/storage/gc"
	"skerry.dev/skerry/meta"
)

const (
	// releaseLayerMax limits the last layer of a release image, in bytes. That layer has only text.
	releaseLayerMax = 32 << 20
	// A release has about 200 components, all from one repository.
	componentsMax, sourcesMax = 2000, 16

	architectures = `(x86_64|aarch64|ppc64le|s390x|multi|amd64|arm64)`
	pathElement   = `[a-z0-9]+(([._]|__|-+)[a-z0-9]+)*`
)

var (
	releaseTag = lazy.Regexp(`^\d+\.\d+\.\d+(-.+)?-` + architectures + `$`)
	// companionTag matches the tags that oc and oc-mirror give to components, and the tags of signatures.
	companionTag      = lazy.Regexp(`-` + architectures + `-|^sha256-.*\.`)
	releaseRepository = lazy.Regexp(`(release|openshift|ocp|okd)[^/]*$`)
	// componentSource matches the repositories that OpenShift accepts as the source of a mirror.
	componentSource = lazy.Regexp(`^[a-z0-9]+(-+[a-z0-9]+)*(\.[a-z0-9]+(-+[a-z0-9]+)*)*(:\d+)?(/` +
		pathElement + `)+$`)
)

// Releases implements [api.CatalogsOperator]. It only reads images whose names are usual for releases, and asks no
// upstream. If the storage fails, Releases fails, because a shorter list would take mirrors from a cluster.
func (o operator) Releases(ctx context.Context) ([]api.Release, error) {
	repos, err := o.repositories()
	if err != nil {
		return nil, err
	}
	found := []api.Release{}
	for _, repo := range repos {
		candidates, err := o.releaseCandidates(repo)
		if err != nil {
			return nil, fmt.Errorf("look for releases of OpenShift in %s: %w", repo, err)
		}
		for _, r := range candidates {
			is, err := o.readRelease(ctx, &r, repos)
			if is && err == nil {
				err = o.readSignatures(ctx, &r)
			}
			if err != nil {
				return nil, fmt.Errorf("look for releases of OpenShift in %s: %w; run skerry status, or delete the image",
					r.Image(), err)
			}
			if is {
				found = append(found, r)
			}
		}
	}
	return found, ctx.Err()
}

// releaseCandidates returns the images of a repository whose names are usual for releases, sorted. An image without a
// tag counts if it was loaded by its digest into a repository for release images.
func (i *Integration) releaseCandidates(repo meta.RepoName) (all []api.Release, err error) {
	images, err := i.Meta.StoredManifests(repo, false)
	if err != nil && !meta.Absent(err) {
		return nil, err
	}
	var pins []digest.Digest
	if strings.HasSuffix(string(repo), "-release") { // other repositories have thousands of pinned components
		if pins, err = gc.UntaggedPins(i.Meta.DB, repo); err != nil {
			return nil, err
		}
	}
	usual := releaseRepository().MatchString(string(repo))
	for _, image := range images {
		r := api.Release{Repository: repo, Digest: image.Digest, Sources: []api.ReleaseSource{}}
		if slices.Contains(pins, image.Digest) {
			all = append(all, r)
		}
		for _, r.Tag = range image.Tags {
			if releaseTag().MatchString(string(r.Tag)) || usual && !companionTag().MatchString(string(r.Tag)) {
				all = append(all, r)
			}
		}
	}
	slices.SortFunc(all, func(a, b api.Release) int { return strings.Compare(a.Image(), b.Image()) })
	return all, nil
}

// readRelease reports whether an image is a release, and completes r if so. repos are all repositories.
func (i *Integration) readRelease(ctx context.Context, r *api.Release, repos []meta.RepoName) (bool, error) {
	image, err := i.firstImage(r.Repository, r.Digest, nestedMax)
	if err != nil || image.Config == nil || len(image.Layers) == 0 {
		return false, err
	}
	last := image.Layers[len(image.Layers)-1].Digest
	for _, d := range []digest.Digest{image.Config.Digest, last} {
		b, err := i.Meta.Blob(r.Repository, d)
		if meta.Absent(err) || b.Remote {
			return false, nil
		}
		r.Cached = b.Fetched
	}
	if labels, err := i.labels(ctx, r.Repository, image.Manifest); err != nil || labels[payload.Label] == "" {
		return false, err
	}
	layer, err := i.Storage.ReadBlob(ctx, r.Repository, last, releaseLayerMax)
	if err != nil && !errors.Is(err, plain.ErrLimit) {
		return false, err
	}
	var sources map[string][]digest.Digest
	if err == nil {
		sources, err = componentsIn(layer)
	}
	if err != nil {
		r.Problem = err.Error()
	}
	for _, name := range slices.Sorted(maps.Keys(sources)) {
		r.Sources = append(r.Sources, i.locate(name, sources[name], r.Repository, repos))
	}
	return true, ctx.Err()
}

// readSignatures sets the GPG signatures of a release. It takes the verified signatures, or else the
// oldest ones, so that a pusher cannot crowd out the signature of the vendor.
func (i *Integration) readSignatures(ctx context.Context, r *api.Release) error {
	attached, err := i.signatureLayers(r.Repository, r.Digest)
	if err != nil {
		return err
	}
	verified, err := i.Verifier()
	if err != nil {
		return err
	}
	var valid, others [][]byte
	for _, a := range attached {
		signature, err := i.Storage.ReadBlob(ctx, r.Repository, a.layer, payload.SignatureBytesMax)
		switch {
		case meta.Absent(err), errors.Is(err, plain.ErrLimit):
		case err != nil:
			return fmt.Errorf("GPG signature: %w", err)
		case len(valid) < payload.SignaturesMax && verified(signature, r.Digest):
			valid = append(valid, signature)
		case len(others) < payload.SignaturesMax:
			others = append(others, signature)
		}
	}
	r.Signatures = valid
	if valid == nil {
		r.Signatures = others // the cluster may have a key, or know a format, that this registry does not
	}
	return ctx.Err()
}

// A signatureLayer is the blob with a GPG signature, and the time at which the signature was attached.
type signatureLayer struct {
	layer  digest.Digest
	pushed time.Time
}

// signatureLayers returns the GPG signatures of the manifest d, the oldest first. It skips artifacts of another form.
func (i *Integration) signatureLayers(repo meta.RepoName, d digest.Digest) (all []signatureLayer, err error) {
	const page = 1000
	var last digest.Digest
	for more := true; more; {
		var attached []ocispec.Descriptor
		if attached, more, err = i.Meta.Referrers(repo, d, payload.SignatureType, last, page); err != nil {
			return nil, err
		}
		for _, a := range attached {
			last = a.Digest
			artifact, err := i.Meta.Manifest(repo, a.Digest)
			if err != nil && !meta.Absent(err) {
				return nil, err
			}
			if layer, wrong := payload.Content(artifact.Payload, payload.SignatureType); wrong == nil {
				all = append(all, signatureLayer{layer.Digest, artifact.Pushed})
			}
		}
	}
	slices.SortStableFunc(all, func(a, b signatureLayer) int { return a.pushed.Compare(b.pushed) })
	return all, nil
}

// componentsIn returns the digests of the components in the last layer of a release, by their repositories.
func componentsIn(layer []byte) (map[string][]digest.Digest, error) {
	images, err := payload.InLayer(layer)
	if err != nil {
		return nil, err
	}
	sources := map[string][]digest.Digest{}
	for _, image := range slices.Compact(slices.Sorted(slices.Values(images))) {
		name, d, _ := strings.Cut(image, "@")
		if len(name) > 255 || !componentSource().MatchString(name) || digest.Digest(d).Validate() != nil {
			return nil, fmt.Errorf("component %.200q: expected HOST/REPOSITORY@DIGEST", image)
		}
		sources[name] = append(sources[name], digest.Digest(d))
	}
	if len(images) > componentsMax || len(sources) > sourcesMax {
		return nil, plain.Limitf("it is over the limit of %d components from %d repositories", componentsMax, sourcesMax)
	}
	return sources, nil
}

// locate finds the repositories that have components of the release in the repository home. It looks in the usual
// places first. Only if these have no component, it looks in all repositories.
func (i *Integration) locate(
	source string, components []digest.Digest, home meta.RepoName, repos []meta.RepoName,
) api.ReleaseSource {
	var usual []meta.RepoName
	for _, name := range payload.Places(source, string(home)) {
		usual = append(usual, meta.RepoName(name))
	}
	s := i.count(source, components, usual)
	if len(s.Repositories) > 0 {
		return s
	}
	return i.count(source, components, slices.DeleteFunc(slices.Clone(repos), func(repo meta.RepoName) bool {
		return !i.has(repo, components[0])
	}))
}

// count returns which of the places have components, and how many components are in none of them.
func (i *Integration) count(source string, components []digest.Digest, places []meta.RepoName) api.ReleaseSource {
	s := api.ReleaseSource{Name: source, Components: len(components), Repositories: []meta.RepoName{}}
	here := map[digest.Digest]bool{}
	for _, repo := range slices.Compact(slices.Sorted(slices.Values(places))) {
		some := false
		for _, d := range components {
			if i.has(repo, d) {
				here[d], some = true, true
			}
		}
		if some {
			s.Repositories = append(s.Repositories, repo)
		}
	}
	s.Missing = len(components) - len(here)
	return s
}

func (i *Integration) has(repo meta.RepoName, d digest.Digest) bool {
	_, err := i.Meta.Manifest(repo, d)
	return err == nil
}
