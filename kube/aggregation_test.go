package kube_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"

	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/tls/tlstest"
)

const imageGroup = "image.openshift.io"

// newAggregator returns the certificate of an authority, and that of a client with a name.
func newAggregator(t *testing.T, name string) (authority string, client *x509.Certificate) {
	t.Helper()
	ca := tlstest.NewCA(t, "front proxy")
	return string(ca.CertPEM), ca.Issue(t, tlstest.Client(name)).Cert
}

func TestTheRegistryKnowsItsOwnImageStreams(t *testing.T) {
	for _, c := range []struct {
		namespace, name  string
		elsewhere, proxy bool
	}{
		{"openshift-apiserver", "", true, true},
		{"default", "images.default.svc", false, true},
		{"default", "images.default.svc", false, false}, // the API server has no certificate for this
	} {
		w := newWorld(t)
		if c.proxy {
			w.proxy, _ = newAggregator(t, "aggregator")
		}
		w.groups, w.images = append(w.groups, imageGroup), c.namespace
		w.run()
		if w.Serves(imageGroup) != c.elsewhere || w.Lacks(imageGroup) == c.elsewhere || w.ServiceName() != c.name {
			t.Errorf("service in %s: serves %t, lacks %t, name %q",
				c.namespace, w.Serves(imageGroup), w.Lacks(imageGroup), w.ServiceName())
		}
	}
}

// The APIService gets the CA in any case. Its owner is a binding of this registry, unless it has an owner already.
func TestTheAPIServiceGetsTheAuthorityAndAnOwner(t *testing.T) {
	const chart, manifests = "default:imagestreams", "skerry:imagestreams"
	for name, c := range map[string]struct {
		bound        map[string]string
		owners, want string
	}{
		"of the chart":        {map[string]string{chart: "default", manifests: "skerry"}, "null", "uid of " + chart},
		"of the manifests":    {map[string]string{manifests: "default"}, "null", "uid of " + manifests},
		"of another registry": {map[string]string{manifests: "skerry"}, "null", "null"},
		"it has an owner":     {map[string]string{chart: "default"}, `[{"uid": "theirs"}]`, "theirs"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.proxy, _ = newAggregator(t, "aggregator")
			w.groups, w.images, w.bound, w.owners = append(w.groups, imageGroup), "default", c.bound, []byte(c.owners)
			w.run()
			ctx, cancel := context.WithCancel(t.Context())
			done := make(chan struct{})
			go func() {
				defer close(done)
				w.TrustService(ctx, func() ([]byte, error) { return []byte("the CA"), nil })
			}()
			defer func() { cancel(); <-done }()
			var owners string
			w.until("the APIService has the CA", func(kube.Status) (is bool) {
				w.change(func() {
					is, owners = w.bundle == base64.StdEncoding.EncodeToString([]byte("the CA")), string(w.owners)
				})
				return is
			})
			if !strings.Contains(owners, c.want) {
				t.Errorf("the owners are %s, want %s", owners, c.want)
			}
		})
	}
}

func TestOnlyTheAPIServerSpeaksForUsers(t *testing.T) {
	w := newWorld(t)
	ca, server := newAggregator(t, "aggregator")
	_, stranger := newAggregator(t, "aggregator")
	w.proxy, w.groups, w.images = ca, append(w.groups, imageGroup), "default"
	w.run()
	request := func(c *x509.Certificate, user string) *http.Request {
		r := httptest.NewRequest(http.MethodGet, "/", nil)
		r.TLS = new(tls.ConnectionState)
		if c != nil {
			r.TLS.PeerCertificates = []*x509.Certificate{c}
		}
		r.Header = http.Header{
			"X-Remote-User": {user}, "X-Remote-Group": {"b", "a"}, "X-Remote-Extra-Example.com%2fteam": {"x"},
			"X-Remote-Extra-Authentication.kubernetes.io%2fpod-Name": {"ignored"},
		}
		return r
	}
	got, err := w.ForwardedUser(request(server, "ann"))
	want := kube.User{Name: "ann", Groups: []string{"a", "b"}, Extra: map[string][]string{"example.com/team": {"x"}}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v, want %+v", got, err, want)
	}
	for name, r := range map[string]*http.Request{
		"no certificate": request(nil, "ann"), "a certificate of another authority": request(stranger, "ann"),
		"no user": request(server, ""),
	} {
		if got, err := w.ForwardedUser(r); err == nil {
			t.Errorf("%s: %+v", name, got)
		}
	}
	for _, names := range []string{`["aggregator"]`, "damaged"} {
		other, named := newAggregator(t, "someone")
		v := newWorld(t)
		v.proxy, v.names, v.groups, v.images = other, names, append(v.groups, imageGroup), "default"
		v.run()
		if got, err := v.ForwardedUser(request(named, "ann")); err == nil {
			t.Errorf("a certificate with another name, allowed names %s: %+v", names, got)
		}
	}
}

func TestRequestsHaveTheWordsOfKubernetes(t *testing.T) {
	const api = "/apis/image.openshift.io/v1"
	for _, c := range []struct {
		method, url string
		want        kube.Request
	}{
		{"GET", api + "/imagestreams", kube.Request{Verb: "list", Resource: "imagestreams"}},
		{"GET", api + "/imagestreams?watch=1", kube.Request{Verb: "watch", Resource: "imagestreams"}},
		{
			"GET", api + "/namespaces/team/imagestreams?fieldSelector=metadata.name%3Dapp",
			kube.Request{Verb: "list", Resource: "imagestreams", Namespace: "team", Name: "app"},
		},
		{
			"GET", api + "/namespaces/team/imagestreams/app/layers",
			kube.Request{Verb: "get", Resource: "imagestreams", Subresource: "layers", Namespace: "team", Name: "app"},
		},
		{
			"POST", api + "/namespaces/team/imagestreamimports",
			kube.Request{Verb: "create", Resource: "imagestreamimports", Namespace: "team"},
		},
		{
			"PUT", api + "/namespaces/team/imagestreamtags/app:1",
			kube.Request{Verb: "update", Resource: "imagestreamtags", Namespace: "team", Name: "app:1"},
		},
		{
			"PATCH", api + "/namespaces/team/imagestreams/app",
			kube.Request{Verb: "patch", Resource: "imagestreams", Namespace: "team", Name: "app"},
		},
		{
			"DELETE", api + "/namespaces/team/imagestreams",
			kube.Request{Verb: "deletecollection", Resource: "imagestreams", Namespace: "team"},
		},
		{
			"DELETE", api + "/namespaces/team/imagestreams/app",
			kube.Request{Verb: "delete", Resource: "imagestreams", Namespace: "team", Name: "app"},
		},
		{"GET", "/apis/apps/v1/deployments", kube.Request{}},
		{"GET", "/openapi/v3", kube.Request{}},
	} {
		if got := kube.RequestOf(httptest.NewRequest(c.method, c.url, nil)); got != c.want {
			t.Errorf("%s %s: %+v, want %+v", c.method, c.url, got, c.want)
		}
	}
}
