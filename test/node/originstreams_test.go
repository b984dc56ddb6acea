package node_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path"
	"strings"
	"sync"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

// A streamsAPI is the API server of a cluster that answers for single image streams, and for
// nothing that would have a node follow them: what is pulled here, clients alone have asked for.
type streamsAPI struct {
	mu      sync.Mutex
	objects map[string]string // by path
	hangs   bool              // on image streams
	asked   int               // for image streams
}

// besides runs a node beside it.
func (c *streamsAPI) besides(t *testing.T) *node {
	t.Helper()
	s := faketime.NewServer(c)
	atEnd(t, s.Close)
	t.Cleanup(s.CloseClientConnections)
	return start(t, appliance.Config{Data: t.TempDir(), Kubeconfig: kubeconfig(t, s.URL)})
}

func (c *streamsAPI) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	c.mu.Lock()
	object, has := c.objects[r.URL.Path]
	hangs := c.hangs && strings.Contains(r.URL.Path, "/imagestreams/")
	if hangs {
		c.asked++
	}
	c.mu.Unlock()
	switch {
	case strings.Contains(r.URL.Path, "/broken/"), strings.HasSuffix(r.URL.Path, "/unread/secrets"):
		w.WriteHeader(http.StatusInternalServerError)
	case hangs:
		<-r.Context().Done()
	case r.URL.Path == "/apis":
		_, _ = w.Write([]byte(`{"groups": [
			{"name": "apps"}, {"name": "image.openshift.io"}, {"name": "operator.openshift.io"}]}`))
	case strings.HasSuffix(r.URL.Path, "accessreviews"): // the node may all, others nothing
		_, _ = fmt.Fprintf(w, `{"status": {"allowed": %t}}`, strings.HasSuffix(r.URL.Path, "/selfsubjectaccessreviews"))
	case strings.HasSuffix(r.URL.Path, "/secrets"):
		_, _ = w.Write([]byte(`{"apiVersion": "image.openshift.io/v1", "kind": "SecretList", "items": []}`))
	case path.Dir(r.URL.Path) == "/api/v1/namespaces":
		_, _ = fmt.Fprintf(w, `{"apiVersion": "v1", "kind": "Namespace", "metadata": {"uid": %q}}`, path.Base(r.URL.Path))
	case strings.HasPrefix(r.URL.Path, "/api/v1/namespaces/"):
		w.WriteHeader(http.StatusForbidden)
	case has:
		_, _ = w.Write([]byte(object))
	default:
		w.WriteHeader(http.StatusNotFound)
		_, _ = w.Write([]byte(`{"apiVersion": "v1", "kind": "Status", "code": 404, "reason": "NotFound"}`))
	}
}

// stream has a tag "1" of a stream name an image, which from says where it was taken from.
func (c *streamsAPI) stream(t *testing.T, namespace, name, from, reference string, d digest.Digest) {
	t.Helper()
	object, err := json.Marshal(map[string]any{
		"apiVersion": "image.openshift.io/v1", "kind": "ImageStream",
		"metadata": map[string]string{"namespace": namespace, "name": name},
		"spec": map[string]any{"tags": []any{map[string]any{
			"name": "1", "from": json.RawMessage(from), "importPolicy": map[string]bool{"insecure": true},
		}}},
		"status": map[string]any{
			"dockerImageRepository": "registry.svc:5000/" + namespace + "/" + name,
			"tags": []any{map[string]any{"tag": "1", "items": []any{
				map[string]string{"image": d.String(), "dockerImageReference": reference + "@" + d.String()},
			}}},
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.objects["/apis/image.openshift.io/v1/namespaces/"+namespace+"/imagestreams/"+name] = string(object)
}

const fromDocker = `{"kind": "DockerImage", "name": "any"}`

// What a stream names is pulled here at once, also when nobody has followed it yet: from the
// stream that gave it, and from where the cluster mirrors it, be that this registry.
func TestWhatAStreamNamesIsPulledAtOnce(t *testing.T) {
	faketime.Parallel(t)
	c := &streamsAPI{objects: map[string]string{}}
	near, far := c.besides(t), start(t, appliance.Config{Data: t.TempDir()})
	l, ours := newProxy(t, far), strings.TrimPrefix(near.url, "http://")
	portal := faketime.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte("<html>Welcome. Log in first."))
	}))
	defer portal.Close()
	c.mu.Lock()
	c.objects["/apis/operator.openshift.io/v1alpha1/imagecontentsourcepolicies"] = fmt.Sprintf(`{
		"apiVersion": "operator.openshift.io/v1alpha1", "kind": "ImageContentSourcePolicyList", "items": [
			{"spec": {"repositoryDigestMirrors": [{"source": "gone.invalid/here", "mirrors": ["%s/mirrored"]},
				{"source": "gone.invalid/there", "mirrors": ["%s/x", "%s/org"]}]}}]}`,
		ours, strings.TrimPrefix(portal.URL, "http://"), l.host)
	c.mu.Unlock()
	content := layer(1, 100_000)
	given := near.putImage("team/app", "1", []byte("{1}"), content)
	mirrored := near.putImage("mirrored/app", "1", []byte("{2}"), content)
	elsewhere := far.putImage("org/app", "1", []byte("{3}"), content)
	c.stream(t, "prod", "app", `{"kind": "ImageStreamImage", "namespace": "team", "name": "app@`+given.String()+`"}`,
		"registry.svc:5000/prod/app", given)
	c.stream(t, "thief", "app", fromDocker, "registry.svc:5000/thief/app", given)
	c.stream(t, "shop", "here", fromDocker, "gone.invalid/here/app", mirrored)
	c.stream(t, "shop", "there", fromDocker, "gone.invalid/there/app", elsewhere)

	eventuallySlow(t, "the cluster is known, and asked", func() bool {
		status, _ := near.do(http.MethodGet, "/v2/prod/app/manifests/1", "", nil)
		return status == http.StatusOK
	})
	near.want(http.StatusOK, http.MethodGet, blobPath("prod/app", content), "", nil)
	near.want(http.StatusNotFound, http.MethodGet, "/v2/thief/app/manifests/1", "", nil)
	near.want(http.StatusForbidden, http.MethodGet, "/v2/shop/here/manifests/1", "", nil)
	c.stream(t, "shop", "unread", fromDocker, l.host+"/org/app", elsewhere)
	status, text := near.do(http.MethodGet, "/v2/shop/unread/manifests/1", "", nil)
	if status != http.StatusServiceUnavailable || !strings.Contains(text, "the Kubernetes API has not returned") {
		t.Errorf("with unread pull secrets: %d %s", status, text)
	}
	near.giveLogin(ours, near.password)
	near.want(http.StatusOK, http.MethodGet, "/v2/shop/here/manifests/"+mirrored.String(), "", nil)
	near.want(http.StatusOK, http.MethodGet, blobPath("shop/here", content), "", nil)
	near.giveLogin(l.host, far.password)
	near.want(http.StatusOK, http.MethodGet, "/v2/shop/there/manifests/1", "", nil)
	near.want(http.StatusOK, http.MethodGet, blobPath("shop/there", content), "", nil)

	// While its manifest comes, the tag is deleted.
	c.stream(t, "shop", "late", fromDocker, "gone.invalid/there/app", elsewhere)
	deleting := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "/manifests/") {
			c.mu.Lock()
			delete(c.objects, "/apis/image.openshift.io/v1/namespaces/shop/imagestreams/late")
			c.mu.Unlock()
		}
		l.to.ServeHTTP(w, r)
	})
	l.answer.Store(&deleting)
	near.want(http.StatusNotFound, http.MethodGet, "/v2/shop/late/manifests/1", "", nil)
	near.want(http.StatusNotFound, http.MethodGet, "/v2/shop/late/manifests/1", "", nil)

	// While its manifest comes, another one is pushed, and the stream hears of that.
	c.stream(t, "shop", "moved", fromDocker, "gone.invalid/there/app", elsewhere)
	var pushed digest.Digest
	pushing := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "/manifests/") && pushed == "" {
			pushed = near.putImage("shop/moved", "1", []byte("{4}"), content) //nolint:contextcheck // somebody else does
			c.stream(t, "shop", "moved", fromDocker, "registry.svc:5000/shop/moved", pushed)
		}
		l.to.ServeHTTP(w, r)
	})
	l.answer.Store(&pushing)
	if err := near.a.Parts().Cache.ImportTag(faketime.Context(t.Context()), "shop/moved", "1"); err != nil {
		t.Error(err)
	}
	if _, body := near.do(http.MethodGet, "/v2/shop/moved/manifests/1", "", nil); digest.FromString(body) != pushed {
		t.Errorf("what was pushed is no longer there: %s", body)
	}
}

// Clients look for a manifest before they push it. Package cache tests how long they wait.
func TestASilentClusterHoldsNoPushUp(t *testing.T) {
	faketime.Parallel(t)
	c := &streamsAPI{objects: map[string]string{}, hangs: true}
	near := c.besides(t)
	asked := func() int {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.asked
	}
	n := 0
	eventuallySlow(t, "the cluster is asked", func() bool {
		n++
		near.want(http.StatusNotFound, http.MethodHead, fmt.Sprintf("/v2/team/app/manifests/%d", n), "", nil)
		return asked() > 0
	})
	// Whoever follows streams has to come back, so that is no stream without the tag.
	err := near.a.Parts().Cache.ImportTag(faketime.Context(t.Context()), "broken/app", "1")
	if err == nil || errors.Is(err, meta.ErrNotFound) {
		t.Errorf("import of what the cluster did not say: %v", err)
	}
}
