package registry

import (
	"context"
	"net/http"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// quotaError returns the httpError for a push that a quota does not allow. Clients show the message and do not try
// again, because the code is DENIED.
func quotaError(e *meta.QuotaError) *httpError {
	return &httpError{
		status: http.StatusForbidden, code: codeDenied, message: e.Error(),
		detail: map[string]any{
			"quota": e.Quota, "limits": e.Limits, "used": e.Used, "asked": e.Asked, "allowed": e.Allowed,
		},
	}
}

// exemptFromQuotas reports whether quotas do not apply to the actor. They stop no rollout, whichever way it arrives.
// They also reject no image that OpenShift's registry had accepted before a migration.
func (r repository) exemptFromQuotas() bool {
	return meta.ProvenanceOf(r.actor).Privileged()
}

// roomFor is [meta.DB.RoomFor] for the actor.
func (r repository) roomFor(ctx context.Context, d digest.Digest) error {
	if r.exemptFromQuotas() {
		return nil
	}
	return r.confirmRefusal(ctx, func() error { return r.meta.RoomFor(r.name, d) })
}
