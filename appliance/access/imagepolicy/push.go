package imagepolicy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/trust"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// pushesKey is the key in the ConfigMap of the image policy that has "true" if the policy applies to pushes, too.
const pushesKey = "pushes"

// localHost is the host by which the policy knows the images of this registry.
const localHost = "localhost"

// MayTag returns an error if the image policy applies to pushes and refuses these tags for an image. It allows every
// push by digest, because an image must be here before it can be signed. It also allows all local pushes, because the
// local client asks the policy itself before it pushes. The policy applies to local copies and new tags.
func (p *Policy) MayTag(r *http.Request, repo meta.RepoName, tags []meta.Tag, d digest.Digest, text []byte) error {
	return p.MayTagFrom(r, repo, repo, tags, meta.Manifest{Digest: d, Payload: text})
}

// MayTagFrom is [Policy.MayTag] for an image whose signatures are still in the repository from.
func (p *Policy) MayTagFrom(r *http.Request, from, repo meta.RepoName, tags []meta.Tag, m meta.Manifest) error {
	data, err := p.Objects.ConfigMap(resource.ImagePolicy)
	if errors.Is(err, meta.ErrNotFound) || err == nil && !forPushes(data) ||
		auth.IsLocal(r) && !auth.IsEdit(r) {
		return nil
	}
	if err != nil {
		return err
	}
	ctx := r.Context()
	if err := p.Confirm(ctx); err != nil { // the signature may have been pushed to another node
		return err
	}

	image := p.localImage(repo, m.Digest)
	rules, _ := parse(data) // Admit reports the error
	stored := func() ([]trust.Signature, error) { return p.signatures(ctx, from, m.Digest) }
	for _, tag := range tags {
		if trust.Attached(string(tag), m.Payload) {
			continue
		}

		image.Tag = string(tag)
		err := p.admitAll(p.asPushed(rules, image), stored)
		var no *trust.RefusedError
		if errors.As(err, &no) && no.Unsigned {
			no.Reason += "; push it by its digest, sign it there, and then give it the tag"
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// MayImport returns an error if the policy applies to pushes, and a scope that names the target rejects the tag of an
// import. The default scope does not apply, because the import has met the scope of its source. The signatures are
// searched in the repository from, and then with more. They may name the source instead of the target.
func (p *Policy) MayImport(
	ctx context.Context, from meta.RepoName, i meta.Import, more ...func() ([]trust.Signature, error),
) error {
	data, err := p.Objects.ConfigMap(resource.ImagePolicy)
	if err != nil && !errors.Is(err, meta.ErrNotFound) {
		return err
	}
	if !forPushes(data) || i.Tag == "" || trust.Attached(string(i.Tag), i.Payload) {
		return nil
	}
	image := p.localImage(i.Repo, i.Digest)
	image.Tag, image.Origin = string(i.Tag), cmp.Or(i.Origin.Name, image.Origin)

	rules, _ := parse(data) // Admit reports the error
	stored := func() ([]trust.Signature, error) { return p.signatures(ctx, from, i.Digest) }
	return p.admitAll(p.asTarget(rules, image), slices.Insert(more, 0, stored)...)
}

// asPushed returns the names under which a pushed image must meet the policy. rules may be nil.
func (p *Policy) asPushed(rules *trust.Policy, local trust.Image) []trust.Image {
	return slices.Concat(p.underOwnNames(rules, local), []trust.Image{local}, p.underUsualName(rules, local))
}

// underUsualName is asTarget for the usual spelling of a local image, such as quay.io/a/b for quay.io-443/a/b.
func (p *Policy) underUsualName(rules *trust.Policy, local trust.Image) []trust.Image {
	repo, isLocal := strings.CutPrefix(local.Repository, localHost+"/")
	usual := naming.Usual(repo)
	if !isLocal || usual == "" {
		return nil
	}

	local.Repository = p.localImage(meta.RepoName(usual), local.Digest).Repository
	return p.asTarget(rules, local)
}

// asTarget returns the names of a local image that a scope covers. The default does not count. rules may be nil.
func (p *Policy) asTarget(rules *trust.Policy, local trust.Image) []trust.Image {
	names := p.underOwnNames(rules, local)
	if rules == nil || rules.Names(local) {
		names = append(names, local)
	}
	return append(names, p.underUsualName(rules, local)...)
}

// admitAll is [Policy.Admit] for each name of an image.
func (p *Policy) admitAll(names []trust.Image, find ...func() ([]trust.Signature, error)) error {
	for _, image := range names {
		if _, err := p.Admit(image, find...); err != nil {
			return err
		}
	}
	return nil
}

// localImage returns the name by which the policy knows an image of this registry.
func (p *Policy) localImage(repo meta.RepoName, d digest.Digest) trust.Image {
	image := trust.Image{Repository: localHost + "/" + string(repo), Digest: d, Origin: naming.Origin(string(repo))}
	if name, cached := p.Upstream(repo); cached {
		image.Repository = name
	}
	return image
}

// underOwnNames returns a local image under each host name of this registry for which a scope covers it. A file that
// machines use too can have a scope twice. Then only the one for localhost counts. rules may be nil.
func (p *Policy) underOwnNames(rules *trust.Policy, local trust.Image) (all []trust.Image) {
	repo, isLocal := strings.CutPrefix(local.Repository, localHost+"/")
	if rules == nil || !isLocal {
		return nil
	}

	scopes := rules.Scopes()
	for _, scope := range scopes {
		host, _, _ := strings.Cut(scope, "/")
		isOurs := strings.HasPrefix(host, localHost+":") || p.Objects.Ours(host) // a container can have another port
		if host == "" || !isOurs || slices.Contains(scopes, localHost+strings.TrimPrefix(scope, host)) {
			continue
		}

		named := local
		named.Repository = host + "/" + repo
		if isWithin(named.Repository, scope) && rules.Names(named) && !slices.Contains(all, named) {
			all = append(all, named)
		}
	}
	return all
}

// isWithin reports whether a scope is a repository, a namespace above it, or one of its images.
func isWithin(repository, scope string) bool {
	return strings.HasPrefix(repository+"/", scope+"/") ||
		strings.HasPrefix(scope, repository+":") || strings.HasPrefix(scope, repository+"@")
}

// forPushes reports whether the policy applies to pushes. A stored ConfigMap may have a mistake in the key or in its
// value, which the status reports. The policy applies then, too, because the mistake must not let images in.
func forPushes(data map[string][]byte) bool {
	for key, value := range data {
		if strings.Contains(strings.ToLower(key), "push") {
			if on, _ := parseSwitch(string(value)); on {
				return true
			}
		}
	}
	return false
}

// signatures returns the signatures of an image that its repository here has.
func (p *Policy) signatures(ctx context.Context, repo meta.RepoName, of digest.Digest) ([]trust.Signature, error) {
	search := Search{
		Source: graph.Stored{DB: p.Meta.DB, Repo: repo},
		Blob:   func(b ocispec.Descriptor) ([]byte, error) { return p.readSigned(ctx, repo, b) },
	}
	return search.Run(ctx, of)
}

// readSigned reads a blob of a signature. If the repository does not have the blob, or the blob is larger than its
// manifest declares, the result is empty, so that the signature is not valid.
func (p *Policy) readSigned(ctx context.Context, repo meta.RepoName, b ocispec.Descriptor) ([]byte, error) {
	text, err := p.Storage.ReadBlob(ctx, repo, b.Digest, int(b.Size))
	if err != nil && !errors.Is(err, meta.ErrNotFound) && !errors.Is(err, plain.ErrLimit) {
		return nil, fmt.Errorf("read signature: %w", err)
	}
	return text, nil
}
