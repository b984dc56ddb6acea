package scans

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// A reportRequest is a query after the access check. The node that the client has contacted selects the repositories,
// so the scanning node never looks into a hidden one.
type reportRequest struct {
	Repositories []meta.RepoName `json:"repositories"`
	Digests      []digest.Digest `json:"digests,omitempty"` // if set, only these images of the only repository
	ID           string          `json:"id,omitempty"`
	Package      string          `json:"package,omitempty"`
	Search       string          `json:"search,omitempty"`
	Details      bool            `json:"details,omitempty"` // a client waits for the findings of Digests
	Totals       bool            `json:"totals,omitempty"`  // no items are needed; not with Digests or a search
	Admin        bool            `json:"admin,omitempty"`
	ForPush      bool            `json:"forPush,omitempty"` // only the progress of the platforms in Digests is needed

	// Fetch, if set, replaces the query. The scanning node sends it to the node that downloads for the repository.
	Fetch *absentLayer `json:"fetch,omitempty"`
}

func (r reportRequest) isSearch() bool { return r.ID != "" || r.Package != "" || r.Search != "" }

type reportResponse struct {
	api.ScanReport
	CriticalInUse int                `json:"criticalInUse"`
	Passed        passedCounts       `json:"passed,omitzero"`   // only for Totals
	Progress      admission.Progress `json:"progress,omitzero"` // only for ForPush

	CriticalRepositories []string `json:"criticalRepositories,omitempty"` // those of CriticalInUse
}

// An unavailableError is [meta.ErrUnavailable] without its text, which is about changes.
type unavailableError string

// Error implements error.
func (e unavailableError) Error() string { return string(e) }

// Unwrap returns the kind of the error.
func (unavailableError) Unwrap() error { return meta.ErrUnavailable }

// Scan implements [api.ScansOperator].
func (s *Service) Scan(ctx context.Context, v api.Viewer, query api.ScanQuery) (api.ScanReport, error) {
	q := reportRequest{
		ID: strings.TrimSpace(query.ID), Package: query.Package, Search: strings.TrimSpace(query.Search), Admin: v.Admin,
	}
	if query.Search != "" && (len(q.Search) < api.ScanSearchMin || q.ID+q.Package != "") {
		return api.ScanReport{}, fmt.Errorf("%w: search for at least %d characters, without another ID or package",
			api.ErrInvalid, api.ScanSearchMin)
	}
	if strings.Contains(q.Search, ",") { // no package would match the whole list
		return api.ScanReport{}, fmt.Errorf("%w: search for one name at a time, without a comma", api.ErrInvalid)
	}
	spec, err := s.confirmedSpec(ctx)
	if err != nil {
		return api.ScanReport{}, err
	}
	if query.Repository == "" {
		q.Repositories, err = s.visible(ctx, v)
	} else {
		err = s.selectImage(ctx, v, query, &q)
		if err == nil && !spec.Scans(query.Repository) {
			err = fmt.Errorf("%w: repository %s is not scanned; an administrator can add it with skerry scanner edit",
				api.ErrConflict, query.Repository)
		}
	}
	if err != nil {
		return api.ScanReport{}, err
	}
	a, err := s.ask(ctx, q)
	if err == nil && q.Search != "" && a.Searched == "" {
		return api.ScanReport{}, api.ErrNoScanSearch
	}
	a.Items = inUseFirst(a.Items, s.Now())
	return a.ScanReport, err
}

// inUseFirst sorts images by their level of use, and otherwise keeps their order.
func inUseFirst(all []*api.ScannedImage, now time.Time) []*api.ScannedImage {
	var by [api.UseNamed + 1][]*api.ScannedImage
	for _, i := range all {
		level := i.Use.Level(now)
		by[level] = append(by[level], i)
	}
	slices.Reverse(by[:])
	return slices.Concat(by[:]...)
}

// Summaries returns the counts of some images, without their findings. The caller must have checked that the viewer may
// pull from repo. The report has no items if the repository is not scanned.
func (s *Service) Summaries(
	ctx context.Context, v api.Viewer, repo meta.RepoName, images []digest.Digest,
) (api.ScanReport, error) {
	a, err := s.ask(ctx, reportRequest{Repositories: []meta.RepoName{repo}, Digests: images, Admin: v.Admin})
	return a.ScanReport, err
}

// confirmedSpec returns the Scanner once this node has all committed changes. Otherwise a gate could judge the previous
// image of a tag.
func (s *Service) confirmedSpec(ctx context.Context) (resource.ScannerSpec, error) {
	stale, unconfirmed := s.Confirm(ctx)
	spec, err := s.Spec()
	if err == nil && (stale || unconfirmed != nil) {
		err = unavailableError("no scan results, because the node may lack the latest changes; " +
			"an administrator can run skerry status")
	}
	return spec, err
}

func (s *Service) selectImage(ctx context.Context, v api.Viewer, query api.ScanQuery, q *reportRequest) error {
	d, err := s.Resolve(ctx, v, query.Repository, query.Reference)
	q.Repositories = []meta.RepoName{query.Repository}
	q.Digests = []digest.Digest{d}
	q.Details = true
	return err
}

// visible returns the repositories from which the viewer may pull.
func (s *Service) visible(ctx context.Context, v api.Viewer) ([]meta.RepoName, error) {
	all, err := s.repositories()
	if err != nil || v.MayPull == nil {
		return all, err
	}
	var shown []meta.RepoName
	for _, repo := range all {
		may, err := v.MayPull(ctx, repo)
		if err != nil {
			return nil, err
		}
		if may {
			shown = append(shown, repo)
		}
	}
	return shown, nil
}

// ask lets the scanning node respond.
func (s *Service) ask(ctx context.Context, q reportRequest) (a reportResponse, err error) {
	spec, here, err := s.duty()
	if err != nil {
		return a, err
	}
	if here {
		return s.respond(ctx, spec, q)
	}
	if a, err = s.forward(ctx, spec.Node, q); err == nil {
		return a, nil
	}
	remedy := "ask an administrator"
	if q.Admin { // the error can have addresses
		remedy = "start it, or select another node with skerry patch scanner cluster -p 'spec: {node: NAME}'" +
			" (" + err.Error() + ")"
	}
	return reportResponse{}, unavailableError("no results from the scanning node " + spec.Node + "; " + remedy)
}

func (s *Service) forward(ctx context.Context, node string, q reportRequest) (a reportResponse, err error) {
	nodes := s.Meta.Nodes()
	at := slices.IndexFunc(nodes, func(n meta.Node) bool { return n.Name == node && !n.Gone() })
	if at < 0 {
		return a, errors.New("it is not a member of the cluster")
	}
	text, err := json.Marshal(q)
	if err == nil {
		text, err = s.Forward(ctx, nodes[at], text)
	}
	if err == nil {
		err = json.Unmarshal(text, &a)
	}
	return a, err
}

// AnswerNode responds to the request of another node.
func (s *Service) AnswerNode(ctx context.Context, text []byte) (any, error) {
	var q reportRequest
	if err := json.Unmarshal(text, &q); err != nil {
		return nil, fmt.Errorf("read the query: %w", err)
	}
	if _, err := s.confirmedSpec(ctx); err != nil {
		return nil, err
	}
	if l := q.Fetch; l != nil {
		return reportResponse{}, s.Cache().Complete(ctx, l.Repository, l.Digest, l.Download)
	}
	spec, here, err := s.duty()
	if !here {
		return nil, errors.Join(fmt.Errorf("node %s does not scan", s.Node), err)
	}
	return s.respond(ctx, spec, q)
}
