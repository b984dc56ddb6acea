package console

import (
	"errors"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// changeTime is the timeout for handling a form. It is enough to delete a thousand images on a slow disk.
const changeTime = 2 * time.Minute

// apiClient returns an in-process client of the control API that uses the credentials of the session.
func (pr *pageRequest) apiClient() *api.Client {
	pr.calledAPI = true
	return api.Within(pr.Control, pr.r)
}

// allowed reports whether the reader may perform the actions in a repository. It returns [api.ErrUnsure] if the
// permission cannot be checked, for example because the Kubernetes cluster does not answer.
func (pr *pageRequest) allowed(actions auth.Action, repo meta.RepoName) (bool, error) {
	if pr.anonymous() { // the control API requires a login for every change
		return false, nil
	}
	err := pr.who.Allow(pr.r.Context(), actions, string(repo))
	if errors.Is(err, auth.ErrUnavailable) {
		return false, errors.Join(api.ErrUnsure, err)
	}
	return err == nil, pr.r.Context().Err()
}

// checkVisible returns [meta.ErrNotFound] unless the reader may pull from a repository. For a reader with only the
// roles of everybody, the repository must also exist, because a withheld one must look like a missing one.
func (pr *pageRequest) checkVisible(repo meta.RepoName) error {
	ctx := pr.r.Context()
	if sees, err := pr.viewer.MayPull(ctx, repo); err != nil || !sees {
		return errors.Join(err, meta.ErrNotFound)
	}
	if pr.who != nil && (pr.who.MayPullPrivate(ctx, string(repo)) || pr.who.Holds(ctx, auth.Push, string(repo))) {
		return nil
	}

	_, err := pr.usage(repo)
	return err
}

// checkAllowed returns an error unless the reader may perform the actions in a repository. If the reader may not even
// pull from the repository, the error is [meta.ErrNotFound].
func (pr *pageRequest) checkAllowed(actions auth.Action, repo meta.RepoName) error {
	if err := pr.checkVisible(repo); err != nil {
		return err
	}
	may, err := pr.allowed(actions, repo)
	switch {
	case err != nil || may:
		return err
	case pr.anonymous():
		return api.ErrUnauthorized
	}
	return api.ErrForbidden
}
