package api

import (
	"context"
	"log/slog"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/images/catalog"
	"skerry.dev/skerry/kube/apiserver"
	"skerry.dev/skerry/kube/imageapi"
	"skerry.dev/skerry/kube/imageschema"
	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/kube/userapi"
	"skerry.dev/skerry/meta"
)

// Config has what the API needs. All fields are required.
type Config struct {
	Version    string // of this program
	ConsoleOff bool   // there is no web console, so oc login --web cannot work
	Log        *slog.Logger
	Meta       *meta.Store
	Authority  Authority
	Kubernetes Kubernetes
	Objects    Objects
	Editor     Editor
	Importer   Importer

	// Namespaces returns the namespaces in which a viewer sees a repository.
	Namespaces func(context.Context, api.Viewer) ([]catalog.Namespace, error)
	// CheckImport returns [api.ErrForbidden] if a user must not read an image, or with all the tags of a repository, with
	// the credentials of this registry.
	CheckImport func(ctx context.Context, who *auth.Principal, into meta.RepoName, source string, all bool) error
	// Audit records a request for a change, and its result.
	Audit func(r *http.Request, actor string, err error)
	// MayTag, Blob, Confirm and Lead are those of [imageapi.Config].
	MayTag  imagestream.TagCheck
	Blob    imagestream.BlobReader
	Confirm func(ctx context.Context) error
	Lead    func(ctx context.Context, jobs ...func(context.Context) error) error
	// Done is closed when the node stops. Then all watches end.
	Done <-chan struct{}
}

// Authority identifies clients, and issues the tokens of oc login. [auth.Authority] implements it.
type Authority interface {
	Authenticate(r *http.Request) (*auth.Principal, error)
	AuthenticateCurrent(r *http.Request) (*auth.Principal, error)
	Address(r *http.Request) (at url.URL, known bool)
	LoginCode(r *http.Request, challenge string) (string, error)
	Redeem(ctx context.Context, code, verifier string) (token string, life time.Duration, err error)
	EndToken(ctx context.Context, token string) error
}

// Objects has the configuration in force. Package objects implements it.
type Objects interface {
	ImageHost() string
	ReadOnly() bool
	Sources() resource.Sources
}

// Kubernetes is the cluster of the registry, whose API server can forward requests for image streams.
type Kubernetes interface {
	// Serves reports whether there is a cluster, and whether it has an API group apart from this registry.
	Serves(group string) bool
	// IsForwarded reports whether a client uses the name for the API server.
	IsForwarded(r *http.Request) bool
	// IsConnectionTest reports whether the API server only tests whether the registry answers.
	IsConnectionTest(r *http.Request) bool
	// ForwardedUser returns the user on whose behalf the API server has forwarded a request. It returns
	// [auth.ErrBadCredentials] if the client is not the API server.
	ForwardedUser(r *http.Request) (auth.KubernetesUser, error)
	// MayImport returns nil if the user of a forwarded request may import images from any registry.
	MayImport(ctx context.Context, r *http.Request) error
}

// An API serves users, projects and images. [API.Run] must run on every node.
type API struct {
	Config
	images *imageapi.API
}

// New returns an API.
func New(cfg Config) *API {
	return &API{cfg, imageapi.New(imageapi.Config{
		Meta: cfg.Meta, Log: cfg.Log, Host: cfg.Objects.ImageHost, Blob: cfg.Blob, MayTag: cfg.MayTag,
		Confirm: cfg.Confirm, Lead: cfg.Lead, ReadOnly: cfg.Objects.ReadOnly,
		Images: imageEditor{cfg.Editor}, Upstreams: upstreamImporter{cfg.Importer, cfg.Objects, cfg.CheckImport},
	})}
}

// Run sends changes to watches, and imports images into image streams, until ctx ends.
func (a *API) Run(ctx context.Context) error { return a.images.Run(ctx) }

// Owns reports whether a request for a path outside /api/ and /apis/ belongs to the API of Kubernetes.
func Owns(r *http.Request) bool {
	switch r.URL.Path {
	case "/api", "/apis", "/version", metadataPath, authorizePath, tokenPath:
		return true
	}
	return strings.HasPrefix(r.URL.Path, "/openapi/") || r.URL.Path == "/" && r.Method == http.MethodHead
}

// Handler serves the API. Requests that the API server of a cluster forwards have their users from there, and see image
// streams only, because the cluster serves the other resources itself.
func (a *API) Handler() http.Handler {
	images := a.images.Resources()
	users := userapi.API{Projects: a.projects}
	mux := http.NewServeMux()
	a.registerOAuth(mux)
	mux.Handle("/", a.handler(slices.Concat(images, users.Resources())))
	forwarded := a.handler(images)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if a.Kubernetes.IsConnectionTest(r) {
			w.WriteHeader(http.StatusNoContent)
			return
		}
		if !a.Kubernetes.IsForwarded(r) {
			mux.ServeHTTP(w, r)
			return
		}
		u, err := a.Kubernetes.ForwardedUser(r)
		if err != nil {
			a.Log.DebugContext(r.Context(), "request rejected at the name for the API server", "err", err)
			apiserver.WriteError(w, refusal(err))
			return
		}
		forwarded.ServeHTTP(w, r.WithContext(auth.WithKubernetesUser(r.Context(), u)))
	})
}

// WithVersion serves [api.VersionPath], and passes all other requests to next.
func (a *API) WithVersion(next http.Handler) http.Handler {
	version := a.handler(nil)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == api.VersionPath {
			version.ServeHTTP(w, r)
			return
		}
		next.ServeHTTP(w, r)
	})
}

func (a *API) handler(resources []apiserver.Resource) http.Handler {
	return apiserver.Handler(apiserver.Config{
		Resources: resources, User: a.user, Changed: a.changed,
		Schemas: map[string][]byte{imageschema.GroupVersion: imageschema.JSON},
		Version: a.Version, Done: a.Done, Log: a.Log,
	})
}
