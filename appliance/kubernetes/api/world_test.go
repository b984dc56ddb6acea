package api_test

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/images/catalog"
	kubeapi "skerry.dev/skerry/appliance/kubernetes/api"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
	"skerry.dev/skerry/meta/tagmove"
)

// A world is an API with real metadata, which has the image team/app:1. The world implements the interfaces of
// [kubeapi.Config]. Its one user is ann.
type world struct {
	*auth.Authority
	t       *testing.T
	handler http.Handler

	may       auth.Action // what ann may do in the project team
	loginErr  error
	forwarded bool // requests use the name for the API server
	openShift bool // the Kubernetes cluster has image streams itself
	importErr error
	refused   []api.RefusedImage // by the editor
	deleted   []string
	audited   []error

	mayAtLeader auth.Action // is added to may when the node catches up
}

func newWorld(t *testing.T) *world {
	store := metatest.Open(t)
	payload := []byte(`{"schemaVersion":2}`)
	err := store.PutManifest(t.Context(), meta.PutManifest{
		Repo: "team/app", Digest: digest.FromBytes(payload), Payload: payload, Tags: []meta.Tag{"1"}, Actor: "ann",
		MediaType: "application/vnd.oci.image.manifest.v1+json",
	})
	if err != nil {
		t.Fatal(err)
	}
	w := &world{t: t, may: auth.Pull | auth.Push | auth.Delete}
	if w.Authority, err = auth.New(auth.Config{Source: store, Key: make([]byte, 32)}); err != nil {
		t.Fatal(err)
	}
	w.handler = kubeapi.New(kubeapi.Config{
		Version: "1.0.0", Log: slog.New(slog.DiscardHandler), Meta: store,
		Authority: w, Kubernetes: w, Objects: w, Editor: w, Importer: w,
		Namespaces: func(context.Context, api.Viewer) ([]catalog.Namespace, error) { return nil, nil },
		Audit:      func(_ *http.Request, _ string, err error) { w.audited = append(w.audited, err) },
		Blob: func(context.Context, meta.RepoName, digest.Digest, int) ([]byte, error) {
			return nil, meta.ErrNotFound
		},
		Confirm: func(context.Context) error { return nil },
	}).Handler()
	return w
}

// want sends a request, and fails the test unless the answer has the status and contains the text.
func (w *world) want(status int, text, method, path, body string) {
	w.t.Helper()
	r := httptest.NewRequestWithContext(w.t.Context(), method, path, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/json")
	answer := httptest.NewRecorder()
	if w.handler.ServeHTTP(answer, r); answer.Code != status || !strings.Contains(answer.Body.String(), text) {
		w.t.Errorf("%s %s: %d %s, want %d with %q", method, path, answer.Code, answer.Body, status, text)
	}
}

func (w *world) ForwardedUser(*http.Request) (auth.KubernetesUser, error) {
	return auth.KubernetesUser{Name: "ann", May: func(_ context.Context, actions auth.Action, repo string) error {
		if actions&^w.may != 0 || !strings.HasPrefix(repo, "team") {
			return auth.ErrDenied
		}
		return nil
	}}, w.loginErr
}

func (w *world) Authenticate(r *http.Request) (*auth.Principal, error) {
	ann, err := w.ForwardedUser(r)
	if err != nil {
		return nil, err
	}
	return w.Authority.Authenticate(r.WithContext(auth.WithKubernetesUser(r.Context(), ann)))
}

func (w *world) AuthenticateCurrent(r *http.Request) (*auth.Principal, error) {
	w.may |= w.mayAtLeader
	return w.Authenticate(r)
}

func (w *world) Serves(string) bool                           { return w.openShift }
func (w *world) IsForwarded(*http.Request) bool               { return w.forwarded }
func (*world) IsConnectionTest(*http.Request) bool            { return false }
func (*world) MayImport(context.Context, *http.Request) error { return nil }
func (*world) ImageHost() string                              { return "registry.test" }
func (*world) ReadOnly() bool                                 { return false }
func (*world) Sources() resource.Sources                      { return resource.Sources{} }

func (*world) CopyImage(*http.Request, api.CopyRequest) (c api.CopiedImage, err error) { return c, nil }

func (w *world) DeleteImages(_ *http.Request, q api.ImagesRequest, _ func(api.ImagesReport)) (api.ImagesReport, error) {
	w.deleted = append(w.deleted, q.Images...)
	return api.ImagesReport{Refused: w.refused}, nil
}

func (w *world) Tags(context.Context, string) ([]string, error)        { return nil, w.importErr }
func (w *world) Digest(context.Context, string) (digest.Digest, error) { return "", w.importErr }
func (w *world) Find(context.Context, string) (meta.Manifest, error) {
	return meta.Manifest{}, w.importErr
}

func (w *world) ImportAsPush(context.Context, api.ImportRequest, tagmove.Transfer, string) (api.ImportReport, error) {
	return api.ImportReport{Lacking: []string{"not for linux/arm64"}}, w.importErr
}
