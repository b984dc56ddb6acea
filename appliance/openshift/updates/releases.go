package updates

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/oci/payload"
	"skerry.dev/skerry/appliance/openshift/release"
	"skerry.dev/skerry/appliance/storage/gc"
	"skerry.dev/skerry/appliance/trust"
	"skerry.dev/skerry/meta"
)

const (
	page = 1000 // names or referrers that are read at a time
	// layerBytesMax limits the last layer of a release image. That layer has only text.
	layerBytesMax = 32 << 20
	// unsignedMax is how many releases without a valid signature are read to explain why an update is not offered.
	unsignedMax = 256
)

var (
	releaseTag = lazy.Regexp(`^(\d+\.\d+\.\d+(?:-.+)?)-(x86_64|aarch64|ppc64le|s390x|multi|amd64|arm64)$`)
	// usualRepository matches the repositories in which releases are searched if there is no UpdateGraph.
	usualRepository = lazy.Regexp(`(release|openshift|ocp|okd)[^/]*$`)
)

// A Release is a release image in this registry.
type Release struct {
	Version, Architecture string
	Repository            meta.RepoName
	Digest                digest.Digest
	// Image is the name of the vendor with the digest. If that name is unknown, Image begins with Repository.
	Image string
	// Signed reports whether the release is in a repository of the UpdateGraph, and is signed by one of its keys.
	Signed     bool
	Components []string // sorted, each once; the caller must not change them

	info          *releaseInfo // nil if the layer cannot be read
	problem       string       // why info is nil
	architectures []string     // for which the image is here
	signatures    [][]byte     // the valid ones
	unsigned      string       // why there are no signatures
}

// A releaseInfo is read once for each digest. It is immutable.
type releaseInfo struct {
	payload.Release
	architecture string
	policy       release.Policy
}

// list returns the signed releases.
func (v *View) list(ctx context.Context) (_ []*Release, err error) {
	if v.signed == nil {
		all := []*Release{}
		if err := v.eachSigned(ctx, func(r *Release) bool { all = append(all, r); return true }); err != nil {
			return nil, err
		}
		v.signed = all
	}
	return v.signed, nil
}

// eachSigned calls f for each signed release, until f returns false. It reads no layer of an image without a valid
// signature, so a pusher cannot cause such work.
func (v *View) eachSigned(ctx context.Context, f func(*Release) bool) error {
	for _, name := range v.spec.Repositories {
		tags, err := v.tagged(ctx, meta.RepoName(name), func(string) bool { return true })
		if err != nil {
			return err
		}
		pins, err := gc.UntaggedPins(v.s.cfg.Meta, meta.RepoName(name))
		if err != nil {
			return err
		}
		for _, d := range pins {
			tags = append(tags, taggedManifest{digest: d})
		}
		for _, t := range tags {
			r, err := v.verify(ctx, meta.RepoName(name), t.digest)
			if err == nil && r.Signed {
				err = v.describe(ctx, r)
			}
			if err != nil || r.info != nil && !f(r) {
				return err
			}
		}
	}
	return nil
}

// A taggedManifest is a manifest with its first tag.
type taggedManifest struct {
	tag    string
	digest digest.Digest
}

// tagged returns the manifests of a repository that have a wanted tag, each once.
func (v *View) tagged(
	ctx context.Context, repo meta.RepoName, wanted func(tag string) bool,
) (all []taggedManifest, err error) {
	seen := map[digest.Digest]bool{}
	for last, more := "", true; more && ctx.Err() == nil; {
		var tags []meta.Tag
		if tags, more, err = v.s.cfg.Meta.Tags(repo, last, page); err != nil && !meta.Absent(err) {
			return nil, err
		}
		for _, tag := range tags {
			if last = string(tag); !wanted(last) || trust.IsAttachmentTag(last) {
				continue
			}
			info, err := v.s.cfg.Meta.ResolveTag(repo, tag)
			if err != nil && !meta.Absent(err) {
				return nil, err
			}
			if err == nil && !seen[info.Digest] {
				seen[info.Digest] = true
				all = append(all, taggedManifest{last, info.Digest})
			}
		}
	}
	return all, ctx.Err()
}

// verify returns an image with its GPG signatures, but without its info. If there is no UpdateGraph, no key is known,
// so it accepts each signature that is here.
func (v *View) verify(ctx context.Context, repo meta.RepoName, d digest.Digest) (*Release, error) {
	r := &Release{Repository: repo, Digest: d, Image: cmp.Or(naming.Origin(string(repo)), string(repo)) + "@" + d.String()}
	var last digest.Digest
	for more := true; more && len(r.signatures) < payload.SignaturesMax; {
		var refs []ocispec.Descriptor
		var err error
		if refs, more, err = v.s.cfg.Meta.Referrers(repo, d, payload.SignatureType, last, page); err != nil {
			return nil, err
		}
		for _, ref := range refs {
			last = ref.Digest
			if err := v.addSignature(ctx, r, ref.Digest); err != nil {
				return nil, err
			}
		}
	}
	r.Signed = len(r.signatures) > 0 && slices.Contains(v.spec.Repositories, string(repo))
	return r, nil
}

// addSignature adds the signature in an artifact to r, if the signature is valid.
func (v *View) addSignature(ctx context.Context, r *Release, artifact digest.Digest) error {
	m, err := v.s.cfg.Meta.Manifest(r.Repository, artifact)
	if err != nil && !meta.Absent(err) {
		return err
	}
	layer, wrong := payload.Content(m.Payload, payload.SignatureType)
	if wrong != nil {
		return ctx.Err()
	}
	signature, why, err := v.read(ctx, r.Repository, layer.Digest, payload.SignatureBytesMax)
	if err != nil {
		return err
	}
	if why == "" && v.Applied {
		if _, wrong := v.keys.Verify(signature, r.Digest, v.s.cfg.Now()); wrong != nil {
			why = wrong.Error()
		}
	}
	if why != "" {
		r.unsigned = why
	} else if len(r.signatures) < payload.SignaturesMax {
		r.signatures = append(r.signatures, signature)
	}
	return ctx.Err()
}

// describe gives r its info, or the reason why it has none.
func (v *View) describe(ctx context.Context, r *Release) error {
	images, index, err := v.images(r.Repository, r.Digest)
	if err != nil || len(images) == 0 {
		r.problem = "it has no image for Linux here"
		return err
	}
	f, known := v.s.infos.Get(r.Digest)
	if !known {
		if f, r.problem, err = v.readReleaseInfo(ctx, r.Repository, images[0], index); f == nil {
			return err
		}
		if r.Signed { // a pusher must not fill the memory
			v.s.infos.Add(r.Digest, f)
		}
	}
	r.info = f
	r.Version = f.Version
	r.Architecture = f.architecture
	r.Components = f.Components
	for _, i := range images {
		r.architectures = append(r.architectures, cmp.Or(i.architecture, f.architecture))
	}
	return nil
}

// readReleaseInfo reads a release image. If the image is none, it returns nil and the reason.
func (v *View) readReleaseInfo(
	ctx context.Context, repo meta.RepoName, i image, index bool,
) (*releaseInfo, string, error) {
	layer, why, err := v.read(ctx, repo, i.Layers[len(i.Layers)-1].Digest, layerBytesMax)
	if why != "" || err != nil {
		return nil, why, err
	}
	text, why, err := v.read(ctx, repo, i.Config.Digest, manifest.ConfigBytesMax)
	if why != "" || err != nil {
		return nil, why, err
	}
	var config ocispec.Platform
	r, wrong := payload.Read(layer)
	if wrong = cmp.Or(wrong, manifest.Decode(text, &config), release.CheckVersion(r.Version)); wrong != nil {
		return nil, wrong.Error(), nil //nolint:nilerr // the image is at fault, not the storage
	}
	f := &releaseInfo{Release: r, architecture: config.Architecture, policy: release.ParsePolicy(r.Policies)}
	if index {
		f.architecture = release.Multi
	} else if r.Metadata["release.openshift.io/architecture"] == release.Multi {
		return nil, "it is only one image of a release for several architectures", nil
	}
	f.Components = slices.Compact(slices.Sorted(slices.Values(r.Components)))
	f.Policies = nil
	return f, "", nil
}

// Open returns the release in any repository, signed or not. It returns nil if the image is absent or is no release.
func (v *View) Open(ctx context.Context, repo meta.RepoName, d digest.Digest) (*Release, error) {
	r, err := v.verify(ctx, repo, d)
	if err == nil {
		err = v.describe(ctx, r)
	}
	if err != nil || r.info == nil {
		return nil, err
	}
	return r, nil
}

// others returns the releases that have a usual tag, and that the service does not know. A release whose layer cannot
// be read has the version of its tag. If version is not empty, only the tags of that version count.
func (v *View) others(ctx context.Context, version string) (all []*Release, err error) {
	signed, err := v.list(ctx)
	if err != nil {
		return nil, err
	}
	repos, err := v.repositories()
	if err != nil {
		return nil, err
	}
	for _, repo := range repos {
		tags, err := v.tagged(ctx, repo, func(tag string) bool {
			return releaseTag().MatchString(tag) && strings.HasPrefix(tag, version)
		})
		if err != nil {
			return nil, err
		}
		for _, t := range tags {
			same := func(r *Release) bool { return r.Digest == t.digest }
			if slices.ContainsFunc(signed, same) || len(all) == unsignedMax {
				continue
			}
			r, err := v.other(ctx, repo, t)
			if err != nil {
				return nil, err
			}
			all = append(all, r)
		}
	}
	return all, nil
}

func (v *View) other(ctx context.Context, repo meta.RepoName, t taggedManifest) (*Release, error) {
	same := func(r *Release) bool { return r.Repository == repo && r.Digest == t.digest }
	if at := slices.IndexFunc(v.unsigned, same); at >= 0 {
		return v.unsigned[at], nil
	}
	r, err := v.verify(ctx, repo, t.digest)
	if err != nil {
		return nil, err
	}
	words := releaseTag().FindStringSubmatch(t.tag)
	r.Version = words[1]
	r.Architecture = strings.NewReplacer("x86_64", "amd64", "aarch64", "arm64").Replace(words[2])
	if err := v.describe(ctx, r); err != nil {
		return nil, err
	}
	v.unsigned = append(v.unsigned, r)
	return r, nil
}

// repositories returns the repositories of the UpdateGraph, and then those with a name that is usual for releases.
func (v *View) repositories() (all []meta.RepoName, err error) {
	for _, name := range v.spec.Repositories {
		all = append(all, meta.RepoName(name))
	}
	for last, more := "", true; more; {
		var names []meta.RepoName
		if names, more, err = v.s.cfg.Meta.Repositories(last, page); err != nil {
			return nil, err
		}
		for _, name := range names {
			if last = string(name); usualRepository().MatchString(last) && !slices.Contains(v.spec.Repositories, last) {
				all = append(all, name)
			}
		}
	}
	return all, nil
}
