package teams

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// previewTimeout limits a member's preview, because the previews of all other teams wait for it.
const previewTimeout = time.Minute

// Retain implements [api.RulesOperator]. It only previews, and only in the member's namespaces.
func (m member) Retain(r *http.Request, q api.RetentionRequest, actor string) (report api.RetentionReport, err error) {
	if !q.DryRun {
		return report, fmt.Errorf("%w: only %s can run retention by hand; to see what it would delete, run "+
			"skerry prune --retention --dry-run", api.ErrForbidden, registryAdmin)
	}
	if q.Scope, err = m.scopeOf(r.Context(), q, actor); err != nil {
		return report, err
	}
	err = m.teams.previews.run(r.Context(), m.queueName(), func() (err error) {
		ctx, cancel := context.WithTimeout(r.Context(), previewTimeout)
		defer cancel()
		report, err = m.teams.Admin().Retain(r.WithContext(ctx), q, actor)
		return err
	})
	if err != nil {
		return api.RetentionReport{}, m.previewError(r.Context(), err)
	}
	return report, nil
}

// scopeOf returns what a preview may read. A draft needs the right to apply it.
func (m member) scopeOf(ctx context.Context, q api.RetentionRequest, actor string) (*api.RetentionScope, error) {
	switch {
	case q.Draft != "":
		applied, err := m.ApplyObject(ctx, api.ApplyRequest{Document: q.Draft, DryRun: true}, actor)
		if err != nil {
			return nil, err
		}
		about, err := resource.Identify(applied.Document)
		return &api.RetentionScope{Namespaces: []string{about.Metadata.Namespace}}, err
	case q.Scope == nil:
		v, err := m.view()
		return &api.RetentionScope{Namespaces: v.namespaces}, err
	}
	for _, namespace := range q.Scope.Namespaces {
		if err := m.checkReads(namespace); err != nil {
			return nil, err
		}
	}
	return q.Scope, nil
}

// previewError replaces the cause of a failure, because it may name the rules or the images of other namespaces.
func (m member) previewError(ctx context.Context, cause error) error {
	if errors.Is(cause, context.DeadlineExceeded) || errors.Is(cause, context.Canceled) {
		return fmt.Errorf("the preview has taken too long; try again later: %w", context.DeadlineExceeded)
	}
	m.teams.Log.WarnContext(ctx, "cannot preview retention", "who", m.who.String(), "err", cause)
	return fmt.Errorf("%w: retention cannot run now; %s finds the cause in the log", api.ErrConflict, registryAdmin)
}

// queueName returns the team for a [queue]. It comes from a role and not from the request, so that a member cannot get
// more turns by naming more namespaces.
func (m member) queueName() string {
	for _, p := range m.who.Permissions() {
		if m.who.WorksIn(p.On) {
			return meta.RepoName(p.On).Namespace()
		}
	}
	return ""
}
