package scans

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dustin/go-humanize/english"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/kube/resource"
)

const (
	statusTime = 3 * time.Second
	// databasesMax is the number of images in the repository of the database above which the status warns.
	databasesMax = 10
)

// state describes a result set. Only administrators get names, and problems that depend on other repositories.
func (s *Service) state(spec resource.ScannerSpec, e *resultSet, admin bool) (state api.ScanState) {
	add := func(reason problem.Reason, cause error) {
		p := api.ScanProblem{Reason: string(reason), Message: reason.Row().Title}
		if admin {
			p.Detail = datadir.NamedError(cause).Error()
		}
		state.Problems = append(state.Problems, p)
	}
	if d := e.Database; d.Layer != "" {
		state.Database = &api.ScanDatabase{Built: d.Built, Stale: spec.Stale(d.Built, s.Now())}
	}
	next, err := s.tagged(spec)
	if failed := s.failures.last(next.task()); err == nil && failed != nil {
		err = fmt.Errorf("%s: %w", spec.Database, failed)
	}
	paused := s.failures.last(task{})
	switch {
	case errors.Is(err, errNoDatabase):
		add(problem.ScanDatabaseMissing, err)
	case err != nil:
		add(problem.ScanDatabaseUnusable, err)
	default:
		state.Updating = paused == nil && next.Layer != e.Database.Layer
	}
	if paused != nil {
		add(problem.ScansPaused, paused)
	}
	if n, err := s.failures.ofLayers(); n > 0 && admin {
		add(problem.ScanLayersUnread, fmt.Errorf("%s will be retried; %w", english.Plural(n, "layer", ""), err))
	}
	return state
}

// Status returns the state of scans, or nil without a Scanner. It may query the scanning node.
func (s *Service) Status(ctx context.Context) *api.ScansStatus {
	spec, err := s.Spec()
	if errors.Is(err, api.ErrNoScanner) {
		return nil
	}
	node, substitute := s.place(spec.Node)
	status := &api.ScansStatus{Node: node, DeletesOldDatabases: spec.DeleteOldDatabases, Gate: s.gateStatus(spec)}
	if substitute {
		status.Replaces = spec.Node
	}
	ctx, cancel := context.WithTimeout(ctx, statusTime)
	defer cancel()
	var a reportResponse
	repos, err := s.repositories()
	if err == nil {
		a, err = s.ask(ctx, reportRequest{Repositories: repos, Totals: true, Admin: true})
	}
	if err != nil {
		status.Error = err.Error()
		return status
	}
	if p := s.accumulation(spec); p != nil {
		a.Problems = append(a.Problems, *p)
	}
	status.ScanState, status.CriticalInUse = a.ScanState, a.CriticalInUse
	status.CriticalRepositories = a.CriticalRepositories
	if status.Gate != nil && a.Database != nil && a.Passed.Unknown == 0 {
		status.Gate.WouldFail = &a.Passed.WouldFail
	}
	return status
}

// accumulation returns a problem if the repository of the database has too many images, and otherwise nil.
func (s *Service) accumulation(spec resource.ScannerSpec) *api.ScanProblem {
	repo, _ := spec.DatabaseTag()
	u, err := s.Meta.RepositoryUsage(repo)
	if err != nil || u.Manifests <= databasesMax {
		return nil
	}
	remedy := fmt.Sprintf("list the old ones with skerry ls %s --untagged, and delete them with skerry rm", repo)
	if !spec.DeleteOldDatabases {
		remedy = "to delete old ones from now on, run: " +
			plain.Command("skerry", "patch", "scanner", "cluster", "-p", `{"spec":{"deleteOldDatabases":true}}`)
	}
	return &api.ScanProblem{
		Reason: string(problem.ScanDatabasesAccumulate), Message: problem.ScanDatabasesAccumulate.Row().Title,
		Detail: fmt.Sprintf("%s has %d images with %s; %s", repo, u.Manifests, human.Size(u.Bytes), remedy),
	}
}
