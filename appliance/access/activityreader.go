package access

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// An activityReader decides which activities the sender of one request may see.
type activityReader struct {
	admin  bool
	who    *auth.Principal        // nil for the owner of the data directory, who is an administrator
	pushes map[meta.RepoName]bool // caches mayPush, which can query the Kubernetes cluster
}

func newActivityReader(authority *auth.Authority, r *http.Request) (activityReader, error) {
	if auth.IsLocal(r) {
		return activityReader{admin: true}, nil
	}
	who, err := authority.Authenticate(r)
	if err != nil {
		return activityReader{}, refusal(err)
	}
	if who.Scoped() {
		return activityReader{}, errScoped
	}
	return activityReader{Viewer(r.Context(), who).Admin, who, map[meta.RepoName]bool{}}, nil
}

// sees reports whether the reader may see an activity (ADR 194). The first row that matches decides.
//
//	Activity                                Who sees it, besides the registry's administrators
//	a login                                 nobody, because its name is not verified
//	the reader's own                        the reader
//	outside a repository                    nobody
//	of an earlier project with that name    the namespace's administrators
//	a change that failed or was denied      the namespace's administrators
//	a successful change, or a denied pull   all who may push to the repository
func (r activityReader) sees(ctx context.Context, a api.Activity) (bool, error) {
	failedChange := !a.Done() && a.Act != "pull"
	onlyForTeamAdmins := a.Former || failedChange
	switch {
	case r.admin:
		return true, nil
	case a.Act == "login":
		return false, nil
	case a.Who == r.who.String() && !a.Time.Before(r.who.Since): // an earlier account may have had this name
		return true, nil
	case a.Repository == "":
		return false, nil
	case onlyForTeamAdmins && !r.who.Delegates(a.Repository.Namespace()):
		return false, nil
	}
	return r.mayPush(ctx, a.Repository)
}

func (r activityReader) mayPush(ctx context.Context, repo meta.RepoName) (bool, error) {
	if may, known := r.pushes[repo]; known {
		return may, nil
	}
	err := r.who.Allow(ctx, auth.Push, string(repo))
	if errors.Is(err, auth.ErrUnavailable) {
		return false, fmt.Errorf("%w: %w", api.ErrUnsure, err)
	}
	r.pushes[repo] = err == nil
	return err == nil, ctx.Err()
}
