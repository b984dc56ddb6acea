package imagepolicy

import (
	"context"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/trust"
	"skerry.dev/skerry/meta"
)

// AdmitStored returns an error if the image policy refuses an image that is here already, with the signatures that are
// here. The policy knows the image by the same name in the registry called host.
func (p *Policy) AdmitStored(ctx context.Context, host string, repo meta.RepoName, d digest.Digest) error {
	_, err := p.Admit(trust.Image{Repository: host + "/" + string(repo), Digest: d},
		func() ([]trust.Signature, error) { return p.signatures(ctx, repo, d) })
	return err
}
