package api

import (
	"context"
	"net/http"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// An AdmitOperator checks images from files against the image policy.
type AdmitOperator interface {
	// Admit decides whether the image policy allows the client to push an image from a file. It records the decision.
	Admit(ctx context.Context, q AdmitRequest, actor string) (Admission, error)
}

// AdmitRequest describes an image and its signatures.
type AdmitRequest struct {
	// Repository is the name under which the image was signed, including the host.
	Repository string        `json:"repository"`
	Tag        meta.Tag      `json:"tag,omitempty"` // the tag of the image, if it has one
	Digest     digest.Digest `json:"digest"`        // of the image's manifest or index
	// Into is the repository to which the client wants to push the image.
	Into       meta.RepoName `json:"into"`
	Signatures []Signature   `json:"signatures,omitempty"` // the signatures to verify
	// If DryRun is set, the decision is not recorded.
	DryRun bool `json:"dryRun,omitempty"`
}

// A Signature is the manifest of a signature of an image, and the blobs that are needed to verify the signature.
type Signature struct {
	Manifest []byte                   `json:"manifest"` // the bytes of the manifest
	Blobs    map[digest.Digest][]byte `json:"blobs"`    // the bytes of each blob, by digest
}

// An Admission is the decision of the image policy.
type Admission struct {
	Refused  string   `json:"refused,omitempty"`  // the reason for a refusal; empty if the image is allowed
	SignedBy []string `json:"signedBy,omitempty"` // the signers, one for each required signature
}

const admitPath = Prefix + "/admit"

func (h *handler) admitRoute() route {
	return h.forAdmins("POST "+admitPath, "Check an image against the image policy",
		answer(func(r *http.Request, actor string, q AdmitRequest) (Admission, error) {
			return h.Operator.Admit(r.Context(), q, actor)
		}))
}

// Admit is [AdmitOperator.Admit].
func (c *Client) Admit(ctx context.Context, q AdmitRequest) (Admission, error) {
	return fetch[Admission](ctx, c, http.MethodPost, admitPath, q)
}
