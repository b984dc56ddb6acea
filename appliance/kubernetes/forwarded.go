package kubernetes

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/kube"
)

// IsForwarded reports whether a client uses the name by which the API server of the cluster forwards requests for image
// streams. [Integration.ForwardedUser] tells whether the client is the API server.
func (i *Integration) IsForwarded(r *http.Request) bool {
	name := i.kube.ServiceName()
	return name != "" && r.TLS != nil && strings.EqualFold(r.TLS.ServerName, name)
}

// IsConnectionTest reports whether the API server of the cluster tests whether this registry answers for image streams.
// For that, it uses no certificate, and the address of the Service instead of the name. The answer has no content, so
// anyone may have it.
func (i *Integration) IsConnectionTest(r *http.Request) bool {
	return i.kube.ServiceName() != "" && r.URL.Path == "/apis/image.openshift.io/v1" &&
		r.Header.Get("X-Remote-User") == "system:kube-aggregator" && !i.IsForwarded(r)
}

// ForwardedUser returns the user on whose behalf the API server has forwarded a request. The roles of the cluster that
// allow the request itself also allow what it needs in the registry. All else, such as the source of a copy, needs the
// permissions of a pull or a push.
func (i *Integration) ForwardedUser(r *http.Request) (auth.KubernetesUser, error) {
	who, err := i.kube.ForwardedUser(r)
	if err != nil {
		return auth.KubernetesUser{}, errors.Join(auth.ErrBadCredentials, err)
	}
	q := kube.RequestOf(r)
	u := userVerifier{i.kube, i.owners, i.Meta.DB}.withPermissions(who)
	otherwise := u.May
	u.May = func(ctx context.Context, actions auth.Action, repo string) error {
		if actions&^actionsOf(q, repo) == 0 {
			if err := i.kube.MaySend(ctx, who, q); !errors.Is(err, kube.ErrDenied) {
				return asAuth(err)
			}
		}
		return otherwise(ctx, actions, repo)
	}
	return u, nil
}

// MayImport returns nil if the user of a forwarded request may import images from any registry, with the credentials of
// this one. That needs the permission to import into all namespaces.
func (i *Integration) MayImport(ctx context.Context, r *http.Request) error {
	who, err := i.kube.ForwardedUser(r)
	if err != nil {
		return err
	}
	return i.kube.MaySend(ctx, who, kube.Request{Verb: "create", Resource: "imagestreamimports"})
}

// actionsOf returns what a request needs to do with a repository.
func actionsOf(q kube.Request, repo string) auth.Action {
	namespace, name, _ := strings.Cut(repo, "/")
	stream, _, _ := strings.Cut(strings.Replace(q.Name, "@", ":", 1), ":")
	if q.Namespace != "" && (namespace != q.Namespace || stream != "" && name != stream) {
		return 0
	}
	switch q.Verb {
	case "get", "list", "watch":
		return auth.Pull | auth.Catalog
	case "create", "update", "patch":
		return auth.Pull | auth.Catalog | auth.Push
	case "delete", "deletecollection":
		return auth.Pull | auth.Catalog | auth.Delete
	}
	return 0
}

// trustService lets the API server connect to this registry. It runs while this node leads.
func (i *Integration) trustService(ctx context.Context) error {
	i.kube.TrustService(ctx, i.ServiceCA)
	return nil
}
