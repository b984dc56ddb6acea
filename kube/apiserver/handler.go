package apiserver

import (
	"bufio"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/managedfields"

	"skerry.dev/skerry/appliance/api/outcome"
)

// Config has what a handler serves.
type Config struct {
	// Resources are served in this order. Clients prefer the first one if several have the same name.
	Resources []Resource
	// Schemas has the schemas of kinds by group version, for example "apps/v1", each as the JSON object components.schemas
	// of OpenAPI 3. A schema names its kind in x-kubernetes-group-version-kind.
	Schemas map[string][]byte
	// User returns the client that sends a request. Its error is the answer; see [Refuse].
	User func(r *http.Request) (User, error)
	// Changed, if not nil, is called after each request that was to change an object. err is nil if the request has
	// succeeded. It wraps [ErrForbidden] if the user lacks a permission. Requests for unknown resources are not reported,
	// because their paths can have secrets: oc logout sends the token in the path.
	Changed func(r *http.Request, u User, err error)
	// Version is the version of the program, for example "1.2.3".
	Version string
	// Done is closed when the server stops. Then all watches end.
	Done <-chan struct{}
	Log  *slog.Logger
}

type handler struct {
	Config
	codec   codec
	byPath  map[string]*Resource // "group/version/name"
	mergers map[schema.GroupVersion]func() (managedfields.TypeConverter, error)
	outs    sync.Pool // of buffers for streams, which need one only while they send
}

// Handler serves the resources under /apis/ and /api/, and what clients need to know about them under /apis, /api and
// /version.
func Handler(cfg Config) http.Handler {
	h := &handler{
		Config: cfg, codec: newCodec(cfg.Resources), byPath: map[string]*Resource{},
		mergers: map[schema.GroupVersion]func() (managedfields.TypeConverter, error){},
		outs:    sync.Pool{New: func() any { return bufio.NewWriterSize(nil, 16<<10) }},
	}
	for i := range cfg.Resources {
		r := &cfg.Resources[i]
		gv := r.groupVersion()
		h.mergers[gv] = sync.OnceValues(func() (managedfields.TypeConverter, error) {
			return newMerger(cfg.Schemas[gv.String()])
		})
		h.byPath[r.Group+"/"+r.Version+"/"+r.Name] = r
	}
	h.Resources = slices.DeleteFunc(slices.Clone(cfg.Resources), func(r Resource) bool { return r.Review != nil })
	return h
}

func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	err := h.serve(w, r)
	if err == nil {
		return
	}
	status := statusOf(err)
	if status.Code == http.StatusInternalServerError && r.Context().Err() == nil {
		h.Log.ErrorContext(r.Context(), "request to the Kubernetes API failed", "method", r.Method, "path", r.URL.Path,
			"err", err)
	}
	writeStatus(w, status)
}

// errNotFound is Kubernetes' answer for paths without a resource.
var errNotFound = apierrors.NewGenericServerResponse(http.StatusNotFound, "", schema.GroupResource{}, "", "", 0, true)

func (h *handler) serve(w http.ResponseWriter, r *http.Request) error {
	switch r.URL.Path { // without a login
	case "/": // oc tests the connection, and takes an HTML page for a console
		return writeJSON(w, contentJSON, http.StatusOK, metav1.RootPaths{Paths: []string{"/api", "/apis", "/version"}})
	case "/version":
		return h.version(w)
	}
	user, err := h.User(r)
	if err != nil {
		return err
	}
	known := r.WithContext(outcome.Track(WithUser(r.Context(), user)))
	err = h.route(w, known)
	if h.Changed != nil && !isRead(r) && !errors.Is(err, errNotFound) {
		result := err
		if apierrors.IsForbidden(err) {
			result = fmt.Errorf("%w: %w", ErrForbidden, err)
		}
		h.Changed(known, user, result)
	}
	return err
}

// route finds out what a request is about.
func (h *handler) route(w http.ResponseWriter, r *http.Request) error {
	if path := strings.TrimSuffix(r.URL.Path, "/"); strings.HasPrefix(path, openAPIRoot) {
		return h.openAPI(w, path)
	} else if path == swaggerPath {
		return h.swagger(w, r)
	}
	parts := strings.Split(strings.Trim(r.URL.Path, "/"), "/")
	root, parts := parts[0], parts[1:]
	var gv schema.GroupVersion
	switch {
	case root != "api" && root != "apis":
		return errNotFound
	case len(parts) == 0:
		return h.groups(w, r, root == "api")
	case root == "apis":
		if gv.Group, parts = parts[0], parts[1:]; len(parts) == 0 {
			return h.group(w, gv.Group)
		}
	}
	if gv.Version, parts = parts[0], parts[1:]; len(parts) == 0 {
		return h.groupVersion(w, gv)
	}
	res, key := h.find(gv, parts)
	if res == nil {
		return errNotFound
	}
	return h.resource(w, r, res, key)
}

// find returns the resource and the object that the rest of a path names:
//
//	[namespaces/NAMESPACE/]RESOURCE[/NAME[/SUBRESOURCE]]
func (h *handler) find(gv schema.GroupVersion, parts []string) (*Resource, Key) {
	var key Key
	if parts[0] == "namespaces" && len(parts) > 2 {
		key.Namespace, parts = parts[1], parts[2:]
	}
	name := parts[0]
	if len(parts) > 1 {
		key.Name = parts[1]
	}
	if len(parts) > 2 {
		name += "/" + strings.Join(parts[2:], "/")
	}
	res := h.byPath[gv.Group+"/"+gv.Version+"/"+name]
	if res == nil || slices.Contains(parts, "") || key.Namespace != "" && !res.Namespaced {
		return nil, Key{}
	}
	return res, key
}

// resource answers a request about the objects of a resource. Without a name, the request is about all objects of a
// namespace or, to read them, of all namespaces.
func (h *handler) resource(w http.ResponseWriter, r *http.Request, res *Resource, k Key) error {
	if res.Review != nil && r.Method == http.MethodPost && k == (Key{}) {
		return responder{handler: h, w: w, r: r, res: res}.review()
	}
	f, err := h.negotiate(r, res)
	if err != nil {
		return err
	}
	a := responder{h, w, r, res, f}
	placed := k.Namespace != "" || !res.Namespaced
	if all := a.forAll(placed); k.Name == "" && all != nil {
		return all(k.Namespace)
	}
	if one := a.forOne(); k.Name != "" && placed && one != nil {
		return one(k)
	}
	return apierrors.NewMethodNotSupported(res.GroupResource(), strings.ToLower(r.Method))
}

// forAll returns the function for a request without a name, or nil. placed is false if the resource has namespaces and
// the request names none.
func (r responder) forAll(placed bool) func(namespace string) error {
	switch {
	case isRead(r.r) && watches(r.r) && r.res.Watch != nil:
		return r.watch
	case isRead(r.r) && !watches(r.r) && r.res.List != nil:
		return r.list
	case r.r.Method == http.MethodPost && placed && r.res.Create != nil:
		return r.create
	case r.r.Method == http.MethodDelete && placed && r.res.Delete != nil && r.res.List != nil:
		return r.deleteAll
	}
	return nil
}

// forOne returns the function for a request about one object, or nil.
func (r responder) forOne() func(Key) error {
	switch {
	case isRead(r.r) && r.res.Get != nil:
		return r.get
	case r.r.Method == http.MethodPut && r.res.Update != nil:
		return r.update
	case r.r.Method == http.MethodPatch && r.res.Update != nil:
		return r.patch
	case r.r.Method == http.MethodDelete && r.res.Delete != nil:
		return r.delete
	}
	return nil
}

func isRead(r *http.Request) bool { return r.Method == http.MethodGet || r.Method == http.MethodHead }

// watches reports whether a request is for a watch instead of a list.
func watches(r *http.Request) bool {
	value := r.URL.Query().Get("watch")
	return value == "true" || value == "1"
}
