package updates

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/images/whole"
	"skerry.dev/skerry/appliance/openshift/release"
	"skerry.dev/skerry/appliance/trust"
	"skerry.dev/skerry/meta"
)

// sigstore returns why the policy of a release refuses an image in a repository, or "". Of an index, machines check the
// image for their architecture, and not the index.
func (v *View) sigstore(ctx context.Context, r *Release, n requiredImage, repo meta.RepoName) (string, error) {
	p := r.info.policy
	if p.Err != nil {
		return fmt.Sprintf("the ClusterImagePolicy of the release cannot be read: %.300s; update Skerry", p.Err), nil
	}
	images, _, err := v.images(repo, n.digest)
	for _, i := range images {
		if i.architecture != "" && !slices.Contains(r.architectures, i.architecture) {
			continue
		}
		if why, err := v.signedBy(ctx, p, repo, trust.Image{Repository: n.name, Digest: i.digest}); why != "" || err != nil {
			return why, err
		}
	}
	return "", err
}

// signedBy returns why a policy refuses one manifest, or "". Machines read only the signatures under the tag that ends
// with .sig.
func (v *View) signedBy(
	ctx context.Context, p release.Policy, repo meta.RepoName, i trust.Image,
) (why string, err error) {
	m, err := v.s.cfg.Meta.TagManifest(repo, meta.Tag(trust.Tag(i.Digest)))
	if meta.Absent(err) {
		return whole.Absent, nil
	}
	if err == nil {
		why, err = v.Image(ctx, repo, m.Digest, nil)
	}
	key := sha256.Sum256(fmt.Append(nil, p.ID, " ", i.Repository, " ", i.Digest, " ", m.Digest))
	if _, accepted := v.s.accepted.Get(key); accepted || why != "" || err != nil {
		return why, err
	}
	signatures, err := trust.Read(m.Payload, func(b ocispec.Descriptor) ([]byte, error) {
		text, _, err := v.read(ctx, repo, b.Digest, int(b.Size)) // without its text, a signature is not valid
		return text, err
	})
	if err != nil {
		return "", err
	}
	_, err = p.Check(i, signatures, v.s.cfg.Now())
	if refused := new(*trust.RefusedError); errors.As(err, refused) {
		return (*refused).Reason, nil
	}
	if err == nil {
		v.s.accepted.Add(key, struct{}{})
	}
	return "", err
}
