package imagepolicy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/trust"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// verdictTimeout limits the reading of the signatures of one stored image.
const verdictTimeout = 5 * time.Second

// A judge applies one version of the policy to stored images. It contacts no other registry.
type judge struct {
	*Policy
	rules  *trust.Policy
	pushes bool
}

func (p *Policy) newJudge(data map[string][]byte) judge {
	rules, _ := parse(data) // the rules reject the images that an error concerns
	return judge{p, rules, forPushes(data)}
}

// Verdict returns whether a stored image could come in today, or the zero value if there is no policy. tag may be "".
func (p *Policy) Verdict(ctx context.Context, repo meta.RepoName, tag meta.Tag, m meta.Manifest) api.PolicyVerdict {
	data, err := p.Objects.ConfigMap(resource.ImagePolicy)
	if errors.Is(err, meta.ErrNotFound) {
		return api.PolicyVerdict{}
	}
	if err != nil {
		return api.PolicyVerdict{State: api.PolicyUnknown, Reason: err.Error()}
	}
	return p.newJudge(data).verdict(ctx, repo, tag, m)
}

func (j judge) verdict(ctx context.Context, repo meta.RepoName, tag meta.Tag, m meta.Manifest) api.PolicyVerdict {
	ctx, cancel := context.WithTimeout(ctx, verdictTimeout)
	defer cancel()
	if info, err := j.Meta.ResolveTag(repo, tag); err == nil {
		m.Actor = info.Actor // a tag can come in by another way than its image
	}
	signers, err := j.signers(ctx, repo, tag, m)
	if tag == "" && trust.Unsigned(err) {
		signers, err = j.signersOfIndex(ctx, repo, m.Digest, err)
	}

	_, cached := j.Upstream(repo)
	refusal, refused := errors.AsType[*trust.RefusedError](err)
	switch {
	case err == nil && len(signers) == 0:
		return api.PolicyVerdict{State: api.PolicyNotRequired}
	case err == nil:
		return api.PolicyVerdict{State: api.PolicyVerified, SignedBy: signers}
	case !refused:
		return api.PolicyVerdict{State: api.PolicyUnknown, Reason: err.Error()}
	case refusal.Unsigned && cached:
		refusal.Reason += "; the upstream may have signatures that the cache lacks"
	case refusal.Unsigned && meta.ProvenanceOf(m.Actor).Automatic(): // a stream verifies signatures, but stores none
		return api.PolicyVerdict{State: api.PolicyUnknown, Reason: "only its origin may have an accepted signature"}
	}
	return api.PolicyVerdict{State: api.PolicyRejected, Reason: refusal.Reason}
}

// signers admits a stored image under each of its names, and returns who signed it.
func (j judge) signers(ctx context.Context, repo meta.RepoName, tag meta.Tag, m meta.Manifest) ([]string, error) {
	if trust.Attached(string(tag), m.Payload) || isReferrersList(tag, m) {
		return nil, nil
	}
	names, err := j.names(repo, tag, m)
	if err != nil {
		return nil, err
	}

	var signers []string
	for _, image := range names {
		v, err := j.admitBy(j.rules, image, func() ([]trust.Signature, error) {
			search := Search{
				Source: graph.Stored{DB: j.Meta.DB, Repo: repo},
				Blob:   func(b ocispec.Descriptor) ([]byte, error) { return j.readStored(ctx, repo, b) },
			}
			return search.Run(ctx, m.Digest)
		})
		if err != nil {
			return nil, err
		}
		signers = append(signers, v.By...)
	}
	slices.Sort(signers)
	return slices.Compact(signers), nil
}

// signersOfIndex returns who signed an index that lists the platform d. If there is no such index, it returns refusal.
func (j judge) signersOfIndex(
	ctx context.Context, repo meta.RepoName, d digest.Digest, refusal error,
) ([]string, error) {
	indexes, err := j.Meta.Containing(repo, d)
	if err != nil {
		return nil, err
	}
	for _, index := range indexes {
		m, err := j.Meta.Manifest(repo, index)
		if err != nil {
			return nil, err
		}
		if signers, err := j.signers(ctx, repo, "", m); len(signers) > 0 || err != nil && !trust.Refused(err) {
			return signers, err
		}
	}
	return nil, refusal
}

// isReferrersList reports whether m is the index in which a client lists the signatures of another image.
func isReferrersList(tag meta.Tag, m meta.Manifest) bool {
	if tag.About(m.Digest) == "" {
		return false
	}
	index := manifest.Stored(m.Payload)
	hasPlatform := func(entry ocispec.Descriptor) bool { return entry.Platform != nil }
	return index.Config == nil && !slices.ContainsFunc(index.Manifests, hasPlatform)
}

// names returns the names under which the policy would check an image if it came in again by the same way.
func (j judge) names(repo meta.RepoName, tag meta.Tag, m meta.Manifest) ([]trust.Image, error) {
	local := j.localImage(repo, m.Digest)
	local.Tag = string(tag)
	_, cached := j.Upstream(repo)

	source := trust.Image{Digest: m.Digest}
	switch came := meta.ProvenanceOf(m.Actor); {
	case came.ByRollout() && j.CentreHost() != "":
		source.Repository = j.CentreHost() + "/" + string(repo)
		return []trust.Image{source}, nil
	case cached:
		return []trust.Image{local}, nil
	case came.Loaded():
		source.Repository, source.Tag = loadedFrom(repo), local.Tag
	case came.Imported(), came.ByRollout():
		origin, err := j.importedFrom(repo, m.Payload)
		if err != nil && !meta.Absent(err) { // a copy within this registry has no origin
			return nil, err
		}
		source.Repository, local.Origin = origin.Name, cmp.Or(origin.Name, local.Origin)
	case j.pushes:
		return j.asPushed(j.rules, local), nil
	}

	var names []trust.Image
	if source.Repository != "" {
		names = append(names, source)
	}
	if j.pushes {
		names = append(names, j.asTarget(j.rules, local)...)
	}
	return names, nil
}

// loadedFrom returns the name that a loaded repository had in its bundle. The load may have added a prefix.
func loadedFrom(repo meta.RepoName) string {
	for rest := string(repo); rest != ""; _, rest, _ = strings.Cut(rest, "/") {
		if origin := naming.Origin(rest); origin != "" {
			return origin
		}
		place, path, _ := strings.Cut(rest, "/")
		if host := remote.HostWithPort(place); host != "" && path != "" {
			return host + "/" + path
		}
	}
	return localHost + "/" + string(repo)
}

// importedFrom returns the origin of a manifest. The metadata has it only for blobs and for absent platforms.
func (j judge) importedFrom(repo meta.RepoName, payload []byte) (meta.Origin, error) {
	m := manifest.Stored(payload)
	if m.Config != nil {
		config, _, err := j.Meta.RemoteBlob(repo, m.Config.Digest)
		return config.Origin, err
	}
	if len(m.Manifests) == 0 {
		return meta.Origin{}, meta.ErrNotFound
	}
	platform, err := j.Meta.Manifest(repo, m.Manifests[0].Digest)
	if meta.Absent(err) {
		return j.Meta.ChildOrigin(repo, m.Manifests[0].Digest)
	}
	if err != nil {
		return meta.Origin{}, err
	}
	return j.importedFrom(repo, platform.Payload)
}

// readStored is like [Policy.readSigned], but fails if only an upstream has the blob.
func (j judge) readStored(ctx context.Context, repo meta.RepoName, b ocispec.Descriptor) ([]byte, error) {
	blob, err := j.Meta.Blob(repo, b.Digest)
	switch {
	case meta.Absent(err), blob.Size > b.Size:
		return nil, nil
	case err != nil:
		return nil, err
	case blob.Remote:
		return nil, fmt.Errorf("only the upstream has the blob %s", b.Digest)
	}

	f, err := j.Storage.OpenStored(ctx, b.Digest)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // it was only read
	return io.ReadAll(io.LimitReader(f, b.Size))
}
