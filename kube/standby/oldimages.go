package standby

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube"
)

const (
	manifestMax   = 4 << 20
	manifestTypes = "application/vnd.oci.image.manifest.v1+json, application/vnd.oci.image.index.v1+json, " +
		"application/vnd.docker.distribution.manifest.v2+json, application/vnd.docker.distribution.manifest.list.v2+json"

	// restartMax is how long a pod may refuse connections. Step 8 restarts its container, and step 9 can follow at once.
	restartMax = 20 * time.Second
)

// ErrNotServed means that a pod of the integrated registry finds content neither in its storage nor in an upstream.
var ErrNotServed = errors.New("the integrated registry does not have it")

// An OldPod reads from one pod of the integrated registry, without the Service. It is safe for concurrent use.
type OldPod struct {
	name, address string
	transport     http.RoundTripper
	upBy          time.Time // until then, a refused connection is tried again
}

// OldPods returns all pods of the integrated registry, because each can have an emptyDir of its own. It returns an
// error if there are none.
func (w *Watch) OldPods(ctx context.Context) (all []OldPod, err error) {
	f, err := w.Read(ctx)
	if err = errors.Join(err, f.unread); err != nil {
		return nil, err
	}
	if f.old == nil {
		return nil, errors.New("it is deleted")
	}

	ca, err := w.cluster.ConfigMapValue(ctx, kube.Name{Namespace: namespace, Name: "serviceca"}, "service-ca.crt")
	if err != nil {
		return nil, err
	}
	transport, err := w.cluster.ServiceTransport(ServiceHost, []byte(ca))
	if err != nil {
		return nil, err
	}

	for _, p := range f.old.pods {
		if p.ip != "" { // a pod that has never started has no images
			all = append(all, OldPod{p.name, net.JoinHostPort(p.ip, port), transport, time.Now().Add(restartMax)})
		}
	}
	if len(all) == 0 {
		return nil, errors.New("it has no running pod; start one, or give up its images with " +
			oc + "delete " + deployment + " poddisruptionbudget/" + registryName)
	}
	return all, nil
}

// Manifest returns a manifest, or [ErrNotServed].
func (p OldPod) Manifest(ctx context.Context, repo string, d digest.Digest) ([]byte, error) {
	return p.read(ctx, http.MethodGet, repo+"/manifests/"+d.String())
}

// StatBlob returns nil if the pod serves a blob, and [ErrNotServed] if it does not.
func (p OldPod) StatBlob(ctx context.Context, repo string, d digest.Digest) error {
	_, err := p.read(ctx, http.MethodHead, repo+"/blobs/"+d.String())
	return err
}

func (p OldPod) read(ctx context.Context, method, path string) ([]byte, error) {
	r, err := http.NewRequestWithContext(ctx, method, "https://"+p.address+"/v2/"+path, nil)
	if err != nil {
		return nil, err
	}
	r.Header.Set("Accept", manifestTypes)

	response, err := p.send(r)
	if err != nil {
		return nil, fmt.Errorf("pod %s: %w", p.name, err)
	}
	defer response.Body.Close()

	switch response.StatusCode {
	case http.StatusOK, http.StatusTemporaryRedirect: // it redirects to a bucket only after it has found the blob
		return io.ReadAll(io.LimitReader(response.Body, manifestMax))
	case http.StatusNotFound:
		return nil, ErrNotServed
	case http.StatusUnauthorized, http.StatusForbidden:
		return nil, fmt.Errorf("pod %s responds with %s; apply the manifests of this version", p.name, response.Status)
	}
	return nil, fmt.Errorf("pod %s responds with %s; if that lasts, restart its container, "+
		"or give up the image with oc delete image",
		p.name, response.Status)
}

func (p OldPod) send(r *http.Request) (*http.Response, error) {
	for {
		response, err := p.transport.RoundTrip(r)
		if !errors.As(err, new(*net.OpError)) || time.Now().After(p.upBy) {
			return response, err
		}
		if !wait.For(r.Context(), time.Second) {
			return nil, err
		}
	}
}
