package api_test

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
)

const (
	team     = "/apis/image.openshift.io/v1/namespaces/team/"
	stream   = team + "imagestreams/app"
	imports  = team + "imagestreamimports"
	projects = "/apis/project.openshift.io/v1/projects"
	oauth    = "/.well-known/oauth-authorization-server"
)

func TestAVerbNeedsTheRoleForItsAction(t *testing.T) {
	w := newWorld(t)
	w.may = auth.Push
	w.want(http.StatusForbidden, "Forbidden", http.MethodGet, stream, "")
	w.may = auth.Pull | auth.Push
	w.want(http.StatusOK, "registry.test/team/app", http.MethodGet, stream, "")
	w.want(http.StatusForbidden, "Forbidden", http.MethodDelete, stream, "")
	w.may |= auth.Delete
	w.want(http.StatusOK, "", http.MethodDelete, stream, "")
	if !slices.Equal(w.deleted, []string{"team/app"}) {
		t.Errorf("deleted %q, want team/app once", w.deleted)
	}
	if len(w.audited) != 2 || !errors.Is(w.audited[0], api.ErrForbidden) || w.audited[1] != nil {
		t.Errorf("the audit log has %v, want a refusal and a success", w.audited)
	}
}

func TestAFailedLoginHasTheStatusOfItsCause(t *testing.T) {
	w := newWorld(t)
	for err, status := range map[error]int{
		auth.ErrNoCredentials:  http.StatusUnauthorized,
		auth.ErrBadCredentials: http.StatusUnauthorized,
		&auth.LimitError{}:     http.StatusTooManyRequests,
		auth.ErrUnavailable:    http.StatusServiceUnavailable,
	} {
		for _, w.forwarded = range []bool{false, true} {
			w.loginErr = err
			w.want(status, "Failure", http.MethodGet, stream, "")
		}
	}
}

func TestARefusedDeletionNamesFiveImages(t *testing.T) {
	w := newWorld(t)
	for n := range 8 {
		w.refused = append(w.refused, api.RefusedImage{Image: fmt.Sprint("team/app:", n), Reason: "protected"})
	}
	w.want(http.StatusConflict, "team/app:4: protected; and 3 more", http.MethodDelete, stream, "")
}

const importRequest = `{"metadata":{"name":"app"},"spec":{"import":true,` +
	`"images":[{"from":{"kind":"DockerImage","name":"up.test/org/app:1"},"to":{"name":"2"}}]}}`

func TestAFailedImportHasTheStatusOfItsCause(t *testing.T) {
	w := newWorld(t)
	w.want(http.StatusForbidden, "Forbidden", http.MethodPost, imports, importRequest)
	w.forwarded = true // the cluster lets ann import from any registry
	for err, status := range map[error]int{
		nil: http.StatusNotFound, // the image lacks the platform
		&remote.Error{Status: http.StatusNotFound}:   http.StatusNotFound,
		&remote.Error{Status: http.StatusBadGateway}: http.StatusServiceUnavailable,
		&remote.Error{Err: remote.ErrBlocked}:        http.StatusForbidden,
		&meta.QuotaError{}:                           http.StatusForbidden,
		&api.LimitError{RetryAfter: 3}:               http.StatusTooManyRequests,
		api.ErrInvalid:                               http.StatusUnprocessableEntity,
	} {
		w.importErr = err
		w.want(http.StatusCreated, fmt.Sprintf(`"code":%d`, status), http.MethodPost, imports, importRequest)
	}
}

func TestTheAPIServerOfAClusterSeesOnlyImageStreams(t *testing.T) {
	w := newWorld(t)
	w.want(http.StatusOK, "ProjectList", http.MethodGet, projects, "")
	w.want(http.StatusOK, "token_endpoint", http.MethodGet, oauth, "")
	w.forwarded = true
	w.want(http.StatusOK, "ImageStream", http.MethodGet, stream, "")
	w.want(http.StatusNotFound, "", http.MethodGet, projects, "")
	w.want(http.StatusNotFound, "", http.MethodGet, oauth, "")
}

func TestClientsAreSentToAClusterThatHasImageStreams(t *testing.T) {
	w := newWorld(t)
	w.openShift = true
	for _, path := range []string{stream, projects, oauth} {
		w.want(http.StatusNotFound, "log in to the API server of that cluster", http.MethodGet, path, "")
	}
}

func TestANodeCatchesUpUnlessTheClusterHasAuthorizedTheRequest(t *testing.T) {
	const path = "/apis/image.openshift.io/v1/namespaces/team/imagestreams/app"
	w := newWorld(t)
	w.may, w.mayAtLeader, w.forwarded = 0, auth.Pull, true
	w.want(http.StatusForbidden, "", http.MethodGet, path, "")
	w.forwarded = false
	w.want(http.StatusOK, "app", http.MethodGet, path, "")
}
