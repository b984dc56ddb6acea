package imageapi

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	imagev1 "github.com/openshift/api/image/v1"
	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/kube/apiserver"
	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/meta"
)

// Config has what the resources need.
type Config struct {
	Meta *meta.Store
	Log  *slog.Logger
	// Host returns the name of this registry for clients, with a port unless that is 443.
	Host func() string
	// Blob reads a small blob, such as the configuration of an image.
	Blob imagestream.BlobReader
	// Confirm returns nil when this node knows all changes that were made before the call.
	Confirm func(ctx context.Context) error
	// Lead runs jobs each time this node leads the cluster, until ctx ends.
	Lead func(ctx context.Context, jobs ...func(context.Context) error) error
	// MayTag, if not nil, has the rules for a tag that tracks another one.
	MayTag imagestream.TagCheck
	// ReadOnly reports whether nothing may be changed now.
	ReadOnly  func() bool
	Images    Images
	Upstreams Upstreams
}

// Images changes images for the user whose request a context belongs to. The permissions, the image policy and the
// audit log are those of a push or a delete by this user. Names have the form REPOSITORY, REPOSITORY:TAG or
// REPOSITORY@DIGEST.
//
// The methods return [apiserver.ErrForbidden], [meta.ErrNotFound], [meta.ErrConflict] or the result of
// [apiserver.Refuse], with a text for the user. All other errors are internal.
type Images interface {
	// Tag sets the tag target to the image source.
	Tag(ctx context.Context, source, target string) error
	// Delete deletes a tag, or a whole repository. The user can restore the images for a while.
	Delete(ctx context.Context, name string) error
}

// An API has the resources of the group image.openshift.io/v1.
type API struct {
	Config
	broadcaster *broadcaster
	name        atomic.Pointer[hostName]

	objects  lru.Cache[meta.RepoName, *cachedObject]
	rankings lru.Cache[meta.RepoName, *newestTagList]
}

// A hostName is the result of Host, which reads configuration objects.
type hostName struct {
	text  string
	until time.Time
}

// host returns the name of this registry for clients. It may be a second old, because each stream has the name.
func (a *API) host() string {
	now := time.Now()
	known := a.name.Load()
	if known == nil || now.After(known.until) {
		known = &hostName{a.Host(), now.Add(time.Second)}
		a.name.Store(known)
	}
	return known.text
}

// New returns an API.
func New(cfg Config) *API {
	return &API{
		Config: cfg, broadcaster: newBroadcaster(),
		objects:  lru.New[meta.RepoName, *cachedObject](objectsMax),
		rankings: lru.New[meta.RepoName, *newestTagList](rankingsMax),
	}
}

// Run does the work behind the resources until ctx ends. Every node must run it.
func (a *API) Run(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return a.keepEpoch(ctx) })
	g.Go(func() error { return a.follow(ctx) })
	g.Go(func() error { return a.Lead(ctx, a.reconcileSpecs) })
	return g.Wait()
}

// Resources returns the resources in the order of their names.
func (a *API) Resources() []apiserver.Resource {
	all := []apiserver.Resource{
		a.images(), a.streamImages(), a.imports(), a.mappings(), a.streams(), a.layers(), a.secrets(), a.status(),
		a.streamTags(), a.tags(), a.podImages(),
	}
	for i := range all {
		all[i].Group = imagev1.GroupName
		all[i].Version = imagev1.GroupVersion.Version
		all[i].Permit = permit(all[i].Name)
	}
	return all
}

// repository returns the repository of a stream.
func repository(namespace, name string) meta.RepoName { return meta.RepoName(namespace + "/" + name) }

// split returns the namespace and the name of the stream for a repository.
func split(repo meta.RepoName) (namespace, name string) {
	namespace, name, _ = strings.Cut(string(repo), "/")
	return namespace, name
}

// stream is [API.read] for the given name, if the user may do what verb says. r and k describe the object for errors.
func (a *API) stream(
	ctx context.Context, verb apiserver.Verb, r schema.GroupResource, k apiserver.Key, name string, tags meta.TagSelection,
) (*imagev1.ImageStream, error) {
	repo := repository(k.Namespace, name)
	if err := apiserver.Authorize(ctx, verb, string(repo), r, k); err != nil {
		return nil, err
	}
	a.confirm(ctx)
	s, err := a.read(repo, tags)
	if errors.Is(err, meta.ErrNotFound) {
		return nil, apierrors.NewNotFound(r, k.Name)
	}
	return s, err
}

// confirm waits until this node knows all earlier changes. Without a majority of the nodes, clients read what this node
// knows.
func (a *API) confirm(ctx context.Context) {
	if err := a.Confirm(ctx); err != nil {
		a.Log.DebugContext(ctx, "image streams may be stale", "err", err)
	}
}
