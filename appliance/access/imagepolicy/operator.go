package imagepolicy

import (
	"context"
	"errors"
	"fmt"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/trust"
)

// operator implements the part of the control API that evaluates the image policy.
type operator struct{ policy *Policy }

var _ api.AdmitOperator = operator{}

// Admit implements [api.AdmitOperator]. It uses only the signatures in the request, and asks no registry.
func (o operator) Admit(ctx context.Context, q api.AdmitRequest, actor string) (api.Admission, error) {
	if err := q.Digest.Validate(); err != nil {
		return api.Admission{}, fmt.Errorf("%w: digest %q: %w", api.ErrInvalid, q.Digest, err)
	}
	var beside []trust.Signature
	for _, s := range q.Signatures {
		all, err := trust.Read(s.Manifest, func(d ocispec.Descriptor) ([]byte, error) { return s.Blobs[d.Digest], nil })
		if err != nil {
			return api.Admission{}, err
		}
		beside = append(beside, all...)
	}
	v, err := o.policy.Admit(trust.Image{Repository: q.Repository, Tag: string(q.Tag), Digest: q.Digest},
		func() ([]trust.Signature, error) { return beside, nil })
	if !q.DryRun {
		o.policy.Access.Audit.RecordAdmission(ctx, q, actor, v, err)
	}
	if no, ok := errors.AsType[*trust.RefusedError](err); ok {
		return api.Admission{Refused: no.Error()}, nil
	}
	return api.Admission{SignedBy: v.By}, err
}

// Operator returns the part of the control API that evaluates the image policy.
func (p *Policy) Operator() api.AdmitOperator { return operator{p} }
