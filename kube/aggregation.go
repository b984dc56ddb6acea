package kube

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
)

// imageService is the APIService that makes another server answer for image streams.
const imageService = "v1." + StreamsGroup

// An aggregationTrust is the trust between this registry and the API server, if the API server forwards requests for
// image streams to the registry. Kubernetes calls this the aggregation layer. It is immutable.
type aggregationTrust struct {
	name    string // by which the API server connects to the registry
	ca      string // in the APIService, to verify the certificate of the registry
	owned   bool   // whether the APIService has an owner, with which Kubernetes deletes it
	roots   *x509.CertPool
	callers []string // common names that the API server may have in its certificate; empty means any

	// The names of headers.
	user, uid, groups, extra []string
}

// errNoProxy is returned for a request that the API server has not forwarded.
var errNoProxy = errors.New("the client is not the API server of the cluster")

// fetchAggregation returns nil if another server answers for image streams. That is so on OpenShift. After an
// error, the aggregationTrust that it returns may trust no client.
func (c *Cluster) fetchAggregation(ctx context.Context) (*aggregationTrust, error) {
	ctx, cancel := context.WithTimeout(ctx, callMax)
	defer cancel()
	var registered struct {
		Metadata metav1.ObjectMeta `json:"metadata"`
		Spec     struct {
			CA      string `json:"caBundle"`
			Service *Name  `json:"service"`
		} `json:"spec"`
	}
	err := c.client.read(ctx, "/apis/apiregistration.k8s.io/v1/apiservices/"+imageService, &registered)
	service := registered.Spec.Service
	switch {
	case apierrors.IsForbidden(err), apierrors.IsNotFound(err): // the manifests of the registry allow to read it
		return nil, nil //nolint:nilnil // see above
	case err != nil:
		return nil, err
	case service == nil || service.Namespace != c.Home():
		return nil, nil //nolint:nilnil // see above
	}
	a := &aggregationTrust{
		name: service.Name + "." + service.Namespace + ".svc", ca: registered.Spec.CA, roots: x509.NewCertPool(),
		owned: len(registered.Metadata.OwnerReferences) > 0,
	}
	return a, c.fetchTrust(ctx, a)
}

// fetchTrust reads how the API server proves who it is.
func (c *Cluster) fetchTrust(ctx context.Context, a *aggregationTrust) error {
	var trust struct {
		Data map[string]string `json:"data"`
	}
	err := c.client.read(ctx, "/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication", &trust)
	if err != nil {
		return err
	}
	for key, field := range map[string]*[]string{
		"allowed-names": &a.callers, "username-headers": &a.user, "uid-headers": &a.uid,
		"group-headers": &a.groups, "extra-headers-prefix": &a.extra,
	} {
		if text := trust.Data["requestheader-"+key]; text != "" {
			if err := json.Unmarshal([]byte(text), field); err != nil {
				return fmt.Errorf("read requestheader-%s: %w", key, err)
			}
		}
	}
	// The certificates come last. So after an error, no client is trusted.
	if !a.roots.AppendCertsFromPEM([]byte(trust.Data["requestheader-client-ca-file"])) {
		return errors.New("the API server cannot prove who it is: " +
			"set --requestheader-client-ca-file and --proxy-client-cert-file there")
	}
	return nil
}

// ServiceName returns the name by which the API server connects to forward requests for image streams. It returns "" if
// the registry does not answer for the image streams of the cluster. c may be nil.
func (c *Cluster) ServiceName() string {
	if c == nil {
		return ""
	}
	if a := c.lastCheck.Load().aggregation; a != nil {
		return a.name
	}
	return ""
}

// ForwardedUser returns the user on whose behalf the API server has forwarded a request. The client's certificate need
// not be verified.
func (c *Cluster) ForwardedUser(r *http.Request) (User, error) {
	a := c.lastCheck.Load().aggregation
	if a == nil || r.TLS == nil || len(r.TLS.PeerCertificates) == 0 {
		return User{}, errNoProxy
	}
	chain := r.TLS.PeerCertificates
	between := x509.NewCertPool()
	for _, cert := range chain[1:] {
		between.AddCert(cert)
	}
	_, err := chain[0].Verify(x509.VerifyOptions{
		Roots: a.roots, Intermediates: between, CurrentTime: c.cfg.Now(),
		KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	})
	if err != nil {
		return User{}, fmt.Errorf("%w: %w", errNoProxy, err)
	}
	if name := chain[0].Subject.CommonName; len(a.callers) > 0 && !slices.Contains(a.callers, name) {
		return User{}, fmt.Errorf("%w: its certificate is for %q", errNoProxy, name)
	}
	u := User{Name: first(r.Header, a.user), UID: first(r.Header, a.uid), Groups: all(r.Header, a.groups)}
	if u.Name == "" {
		return User{}, fmt.Errorf("%w: it names no user", errNoProxy)
	}
	slices.Sort(u.Groups)
	for name, values := range r.Header {
		for _, prefix := range a.extra {
			if key, is := strings.CutPrefix(strings.ToLower(name), strings.ToLower(prefix)); is {
				u.addExtra(key, values)
			}
		}
	}
	return u, nil
}

// addExtra adds an extra attribute from a header, in which the API server has escaped the key.
func (u *User) addExtra(key string, values []string) {
	if plain, err := url.PathUnescape(key); err == nil {
		key = plain
	}
	if strings.HasPrefix(key, ofToken) {
		return
	}
	if u.Extra == nil {
		u.Extra = map[string][]string{}
	}
	u.Extra[key] = append(u.Extra[key], values...)
}

// first returns the value of the first header that is set.
func first(h http.Header, names []string) string {
	for _, name := range names {
		if value := h.Get(name); value != "" {
			return value
		}
	}
	return ""
}

// all returns the values of all the headers.
func all(h http.Header, names []string) (values []string) {
	for _, name := range names {
		values = append(values, h.Values(name)...)
	}
	return values
}

// A Request is what a client wants to do with image streams, in the words of Kubernetes.
type Request struct {
	Verb                  string // for example "list"
	Resource, Subresource string // for example "imagestreams"
	Namespace, Name       string // empty for all
}

// RequestOf returns what a request for the API of image streams is about. The zero Request stands for others.
func RequestOf(r *http.Request) (q Request) {
	parts := strings.Split(strings.Trim(r.URL.Path, "/"), "/")
	if len(parts) < 4 || parts[0] != "apis" || parts[1] != StreamsGroup {
		return q
	}
	if parts = parts[3:]; len(parts) > 2 && parts[0] == "namespaces" {
		q.Namespace, parts = parts[1], parts[2:]
	}
	parts = append(parts, "", "")
	q.Resource = parts[0]
	q.Name = parts[1]
	q.Subresource = parts[2]
	options := r.URL.Query()
	switch one := q.Name != ""; r.Method {
	case http.MethodGet, http.MethodHead:
		q.Verb = "get"
		if one {
			break
		}
		q.Verb = "list"
		if slices.Contains([]string{"true", "1"}, options.Get("watch")) {
			q.Verb = "watch"
		}
		if only, err := fields.ParseSelector(options.Get("fieldSelector")); err == nil {
			q.Name, _ = only.RequiresExactMatch("metadata.name")
		}
	case http.MethodPost:
		q.Verb = "create"
	case http.MethodPut:
		q.Verb = "update"
	case http.MethodPatch:
		q.Verb = "patch"
	case http.MethodDelete:
		q.Verb = "delete"
		if !one {
			q.Verb = "deletecollection"
		}
	}
	return q
}

// MaySend returns nil if the user may send the request. Its errors are those of [Cluster.May].
func (c *Cluster) MaySend(ctx context.Context, u User, q Request) error {
	_, err := c.has(ctx, u, permission{
		verb: q.Verb, resource: q.Resource, subresource: q.Subresource, namespace: q.Namespace, name: q.Name,
	}, "")
	return err
}
