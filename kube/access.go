package kube

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	authorizationv1 "k8s.io/api/authorization/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// ErrDenied means that the roles of the cluster do not allow an act.
var ErrDenied = errors.New("permission denied")

// AllowedFor is how long a permission is cached.
const AllowedFor = 30 * time.Second

// An Act is what a user wants to do with a repository or with the registry.
type Act string

// These are the acts.
const (
	Pull   Act = "pull"
	Push   Act = "push"
	Delete Act = "delete"
	List   Act = "list"   // see the repository in the catalog
	Scrape Act = "scrape" // read the registry's metrics

	create Act = "create" // create the image stream of the repository
)

// StreamsGroup is the API group for image streams. Only OpenShift has it.
const StreamsGroup = "image.openshift.io"

// A permission is a permission that the roles of the cluster grant. It is a verb on a resource in the API group for
// image streams, or on a path.
type permission struct{ verb, resource, subresource, namespace, name, path string }

// rights returns the rights that allow an act; one of them is enough. OpenShift's registry asks for the same rights, so
// the same roles work. The first element of a repository's name is the namespace. In OpenShift, deleting and listing
// are rights for the whole cluster. Here, deleting can also be granted for one repository, and reading metrics in the
// way of Kubernetes' own servers.
func rights(act Act, repo string) []permission {
	namespace, name, _ := strings.Cut(repo, "/")
	layers := permission{resource: "imagestreams", subresource: "layers", namespace: namespace, name: name}
	switch act {
	case Pull:
		layers.verb = "get"
	case Push:
		layers.verb = "update"
	case Delete:
		layers.verb = "delete"
		return []permission{{verb: "delete", resource: "images"}, layers}
	case List:
		return []permission{{verb: "list", resource: "imagestreams"}}
	case Scrape:
		return []permission{{verb: "get", path: "/metrics"}, {verb: "get", resource: "registry", subresource: "metrics"}}
	case create:
		return []permission{{verb: "create", resource: "imagestreams", namespace: namespace}}
	}
	return []permission{layers}
}

// of returns the question whether u has the right.
func (p permission) of(u User) authorizationv1.SubjectAccessReviewSpec {
	q := authorizationv1.SubjectAccessReviewSpec{User: u.Name, UID: u.UID, Groups: u.Groups, Extra: extraOf(u)}
	if p.path != "" {
		q.NonResourceAttributes = &authorizationv1.NonResourceAttributes{Verb: p.verb, Path: p.path}
		return q
	}
	q.ResourceAttributes = &authorizationv1.ResourceAttributes{
		Group: StreamsGroup, Resource: p.resource, Subresource: p.subresource, Verb: p.verb,
		Namespace: p.namespace, Name: p.name,
	}
	return q
}

// An accessDecision is the answer to the question whether a user has a right.
type accessDecision struct {
	allowed bool
	Grant
	owner string // the argument of [Cluster.Grant] when the cluster was asked
}

// A Grant is the origin of a permission. The roles of a namespace count only for what its own users have pushed, and
// not for what an earlier namespace of the same name has left.
type Grant struct {
	// Everywhere is set if the UID does not matter: the right is one for the entire cluster, or the cluster has no
	// projects.
	Everywhere bool
	// UID is that of the namespace just after the review. It is empty if there was none, or if Err is not nil.
	UID string
	// Err is [ErrNamespaces] or nil.
	Err error
}

// May returns nil if u may do act with repo. Otherwise it returns [ErrDenied], [ErrUnavailable], or the error of ctx.
// It knows only the name of the namespace; package owner also compares the UID.
func (c *Cluster) May(ctx context.Context, u User, act Act, repo string) error {
	_, err := c.Grant(ctx, u, act, repo, "")
	return err
}

// MayEverywhere is like [Cluster.May], but the roles of the namespace do not count.
func (c *Cluster) MayEverywhere(ctx context.Context, u User, act Act, repo string) error {
	_, name, _ := strings.Cut(repo, "/")
	return c.May(ctx, u, act, "/"+name)
}

// Grant is like [Cluster.May], and also returns the origin of the permission. owner is the UID that the caller expects,
// or "". If it has changed since a cached answer, the cluster is asked again.
func (c *Cluster) Grant(ctx context.Context, u User, act Act, repo, owner string) (Grant, error) {
	denied := ErrDenied
	for _, r := range c.ordered(u, rights(act, repo)) {
		g, err := c.has(ctx, u, r, owner)
		if err == nil {
			return g, nil
		}
		if !errors.Is(err, ErrDenied) {
			denied = err // it is uncertain whether the user is denied
		}
	}
	return Grant{}, denied
}

// ordered returns the rights in the order in which to try them. While the cluster is slow, a user must not wait for the
// review of one right if an earlier answer for another one counts.
func (c *Cluster) ordered(u User, all []permission) []permission {
	if len(all) < 2 || !c.Slow() {
		return all
	}
	honored := slices.IndexFunc(all, func(r permission) bool {
		last, _ := c.rights.lookup(u.key() + r.key())
		return !c.needsReview(last)
	})
	if honored > 0 {
		all[0], all[honored] = all[honored], all[0]
	}
	return all
}

// has returns no error if u has the right.
func (c *Cluster) has(ctx context.Context, u User, r permission, owner string) (Grant, error) {
	known := c.rights
	by := c.client.rights
	otherOwner := func(v accessDecision) bool { return owner != "" && owner != v.owner && owner != v.UID }
	q := question[accessDecision]{key: u.key() + r.key(), patience: waitMax}
	// A person waits for the review of the token anyway, so a slow cluster need not prolong a revoked permission.
	q.insists = c.lastCheck.Load().slow && u.Name != Anonymous().Name && !strings.HasPrefix(u.Name, accountPrefix)
	q.needed = func(last cachedResponse[accessDecision]) bool {
		old := q.insists && c.cfg.Now().Sub(last.until) >= heldInDoubt
		return old || c.needsReview(last) || otherOwner(last.value)
	}
	if u.Name == Anonymous().Name {
		// Most anonymous users have a login, and send it after a challenge, so they need not wait long.
		known = c.everybodys
		by = c.client.passersby
		q.patience = passerbyMax
		q.needed = func(cachedResponse[accessDecision]) bool { return false }
	}
	q.ask = func(ctx context.Context) (accessDecision, error) {
		status, err := access(ctx, by, r.of(u))
		v := accessDecision{allowed: status.Allowed && !status.Denied, owner: owner}
		if isInvalidRequest(err) {
			return v, nil
		}
		if err == nil && v.allowed {
			v.Grant, err = c.grantIn(ctx, r.namespace)
		}
		return v, err
	}

	said, err := known.get(ctx, q)
	if err == nil && otherOwner(said.value) {
		known.expire(q.key)
		said, err = known.get(ctx, q)
	}
	return said.value.Grant, c.decide(said, err)
}

// key identifies a right among the cached answers. No field has a zero byte.
func (p permission) key() string {
	return strings.Join([]string{"", p.verb, p.resource, p.subresource, p.namespace, p.name, p.path}, "\x00")
}

// grantIn returns the origin of a permission that was just confirmed in a namespace.
func (c *Cluster) grantIn(ctx context.Context, namespace string) (Grant, error) {
	if namespace == "" || c.lacksProjects() {
		return Grant{Everywhere: true}, nil
	}
	uid, err := c.NamespaceUID(ctx, namespace)
	if errors.Is(err, ErrNamespaces) {
		return Grant{Err: err}, nil
	}
	return Grant{UID: uid}, err
}

// needsReview reports whether an earlier answer would not let the user in if the cluster did not respond.
func (c *Cluster) needsReview(last cachedResponse[accessDecision]) bool {
	return c.decide(last, ErrUnavailable) != nil
}

// decide turns an answer into a decision. If there is an error, the answer is an earlier one, which is used for a
// limited time.
func (c *Cluster) decide(said cachedResponse[accessDecision], err error) error {
	switch {
	case said.value.allowed && (err == nil || c.stillHonoured(said.until)):
		return nil
	case err != nil:
		return err
	}
	return ErrDenied
}

// MayBegin is like [Cluster.May], for a push to a repository that does not exist yet. If the cluster has image streams,
// the push creates one, which needs a right of its own. If the stream exists already, that right is not needed.
func (c *Cluster) MayBegin(ctx context.Context, u User, repo string) error {
	namespace, name, ok := strings.Cut(repo, "/")
	if !c.Serves(StreamsGroup) || !ok || strings.Contains(name, "/") {
		return nil
	}
	err := c.May(ctx, u, create, repo)
	if !errors.Is(err, ErrDenied) {
		return err
	}

	exists := question[accessDecision]{key: "made " + repo, patience: waitMax, needed: c.needsReview}
	exists.ask = func(ctx context.Context) (accessDecision, error) {
		_, err := c.Objects(Resource{Group: StreamsGroup, Version: "v1", Resource: "imagestreams"}).
			Namespace(namespace).Get(ctx, name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) {
			return accessDecision{}, nil
		}
		return accessDecision{allowed: err == nil}, err
	}
	return c.decide(c.rights.get(ctx, exists))
}

// extraOf returns the extra attributes of a user in the type of the API.
func extraOf(u User) map[string]authorizationv1.ExtraValue {
	if len(u.Extra) == 0 {
		return nil
	}
	extra := make(map[string]authorizationv1.ExtraValue, len(u.Extra))
	for k, v := range u.Extra {
		extra[k] = v
	}
	return extra
}
