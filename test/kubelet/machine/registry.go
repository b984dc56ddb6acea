package machine

import (
	"bytes"
	"context"
	cryptotls "crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/ocitest"
)

// Password is the password of the account admin after [Machine.Connect].
const Password = "password-of-the-test"

// A Registry is a client of a StatefulSet of Skerry. It logs in as admin, and makes a new connection for each request.
// It is safe for concurrent use.
type Registry struct {
	Namespace string
	Name      string // of the StatefulSet and of its Service
	Host      string // the name of the registry in images, such as skerry.skerry.svc:5000
	IP        string // of the Service; a copy of the Registry with the address of a pod asks only that pod
	CA        []byte // in PEM

	m *Machine
}

// Install applies packaging/kubernetes, scales it to the number of nodes, and waits until all are members.
func (m *Machine) Install(t testing.TB, nodes int) *Registry {
	t.Helper()
	m.Run(t, fmt.Sprint("kubectl apply -k packaging/kubernetes\n",
		"kubectl scale -n skerry statefulset/skerry --replicas ", nodes))
	r := m.Connect(t, "skerry", "skerry")
	r.AwaitNodes(t, nodes)
	return r
}

// Connect waits until the first pod of a StatefulSet is ready, sets [Password], and returns a client.
func (m *Machine) Connect(t testing.TB, namespace, name string) *Registry {
	t.Helper()
	return m.ConnectWithCA(t, namespace, name, "")
}

// ConnectWithCA is like [Machine.Connect], for a registry whose certificate comes from the CA in this file. "" means
// the registry's own CA.
func (m *Machine) ConnectWithCA(t testing.TB, namespace, name, ca string) *Registry {
	t.Helper()
	r := &Registry{Namespace: namespace, Name: name, Host: name + "." + namespace + ".svc:5000", m: m}
	m.AwaitPod(t, namespace, name+"-0")
	m.Await(t, fmt.Sprintf("echo %s | %s", Password, r.Exec(0, "user passwd --password-stdin admin")), "")
	r.IP = m.Run(t, fmt.Sprintf("kubectl get service -n %s %s -o jsonpath={.spec.clusterIP}", namespace, name))
	if ca == "" {
		ca = filepath.Join(m.Volume(t, namespace, "data-"+name+"-0"), "tls", "ca.crt")
	}
	var err error
	r.CA, err = os.ReadFile(ca)
	check(t, err)
	Await(t, "the Service answers", func() error {
		_, err := r.Do(t.Context(), http.MethodGet, "/v2/", nil)
		return err
	})
	return r
}

// Exec returns a script that runs skerry with these arguments in the pod with this ordinal.
func (r *Registry) Exec(ordinal int, arguments string) string {
	return fmt.Sprintf("kubectl exec -i -n %s %s-%d -- /usr/bin/skerry %s", r.Namespace, r.Name, ordinal, arguments)
}

// Scale scales the StatefulSet, and calls [Registry.AwaitNodes].
func (r *Registry) Scale(t testing.TB, nodes int) {
	t.Helper()
	r.m.Run(t, fmt.Sprintf("kubectl scale -n %s statefulset/%s --replicas %d", r.Namespace, r.Name, nodes))
	r.AwaitNodes(t, nodes)
}

// AwaitNodes waits until the StatefulSet has exactly this many pods, and all are ready and active members.
func (r *Registry) AwaitNodes(t testing.TB, nodes int) {
	t.Helper()
	wait := fmt.Sprintf("kubectl wait -n %s statefulset/%s --timeout 4m --for jsonpath=", r.Namespace, r.Name)
	if nodes == 0 {
		r.m.Run(t, wait+"{.status.replicas}=0")
		return
	}
	r.m.Run(t, fmt.Sprintf("%s{.status.replicas}=%d\n%[1]s{.status.readyReplicas}=%[2]d", wait, nodes))
	Await(t, fmt.Sprint(nodes, " members are active"), func() error {
		out, err := r.m.Try(r.Exec(0, "cluster members --output json"))
		if err != nil {
			return err
		}
		var members []struct{ State string }
		if err := json.Unmarshal([]byte(out), &members); err != nil {
			return err
		}
		all := len(members) == nodes
		for _, member := range members {
			all = all && member.State == "active"
		}
		if !all {
			return fmt.Errorf("the members are %s", out)
		}
		return nil
	})
}

// Pod returns a client that asks only the pod with this ordinal, at its present address.
func (r *Registry) Pod(t testing.TB, ordinal int) *Registry {
	t.Helper()
	pod := *r
	pod.IP = r.m.Await(t, fmt.Sprintf("kubectl get pod -n %s %s-%d -o jsonpath={.status.podIP}",
		r.Namespace, r.Name, ordinal), ".")
	return &pod
}

// Trust lets the machine pull from the registry, by an entry in /etc/hosts and skerry trust.
func (r *Registry) Trust(t testing.TB) {
	t.Helper()
	host, _, _ := strings.Cut(r.Host, ":")
	r.m.Run(t, fmt.Sprintf("echo %s %s >>/etc/hosts; skerry trust --yes --server https://%s", r.IP, host, r.Host))
}

// A StatusError is an answer with a status other than 2xx.
type StatusError struct {
	Status int
	Body   string
}

func (e *StatusError) Error() string { return fmt.Sprint(e.Status, " ", e.Body) }

// Client returns an HTTP client whose connections all lead to [Registry.IP]. It does not log in.
func (r *Registry) Client() *http.Client {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(r.CA)
	return &http.Client{Timeout: time.Minute, Transport: &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: &cryptotls.Config{RootCAs: roots, MinVersion: cryptotls.VersionTLS12},
		DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return r.m.Dial(ctx, network, r.IP+":5000")
		},
	}}
}

// Do sends one request, and returns the body of the answer. If the status is not 2xx, the error wraps a *StatusError.
func (r *Registry) Do(ctx context.Context, method, path string, body []byte) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, "https://"+r.Host+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.SetBasicAuth("admin", Password)
	if strings.Contains(path, "/manifests/") {
		req.Header.Set("Content-Type", ocispec.MediaTypeImageManifest)
		req.Header.Set("Accept", ocispec.MediaTypeImageManifest)
	}
	resp, err := r.Client().Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode/100 != 2 {
		err = fmt.Errorf("%s %s: %w", method, path, &StatusError{resp.StatusCode, string(answer)})
	}
	return answer, err
}

// Push pushes a new [Machine.Pause] under a name such as team/app:1, and returns the digest of its manifest. It
// repeats a failed push, as clients do.
func (r *Registry) Push(t testing.TB, name string) (d digest.Digest) {
	t.Helper()
	image := r.m.Pause()
	Await(t, name+" is pushed", func() (err error) {
		d, err = r.TryPush(t.Context(), name, image)
		return err
	})
	return d
}

// TryPush pushes an image once, and returns the digest of its manifest.
func (r *Registry) TryPush(ctx context.Context, name string, image Image) (digest.Digest, error) {
	return r.TryPushBuilt(ctx, name, image.build())
}

// TryPushBuilt is [Registry.TryPush] for any content, such as an artifact.
func (r *Registry) TryPushBuilt(ctx context.Context, name string, built ocitest.Image) (digest.Digest, error) {
	repo, tag, _ := strings.Cut(name, ":")
	for _, step := range built.Requests(repo, tag) {
		if _, err := r.Do(ctx, step.Method, step.Path, step.Body); err != nil {
			return "", err
		}
	}
	return built.Digest, nil
}

// TryPull downloads an image once, checks its blobs, and returns the digest of its manifest.
func (r *Registry) TryPull(ctx context.Context, name string) (digest.Digest, error) {
	repo, tag, _ := strings.Cut(name, ":")
	text, err := r.Do(ctx, http.MethodGet, "/v2/"+repo+"/manifests/"+tag, nil)
	if err != nil {
		return "", err
	}
	var manifest ocispec.Manifest
	if err := json.Unmarshal(text, &manifest); err != nil {
		return "", err
	}
	for _, want := range append(manifest.Layers, manifest.Config) {
		blob, err := r.Do(ctx, http.MethodGet, "/v2/"+repo+"/blobs/"+want.Digest.String(), nil)
		if err != nil {
			return "", err
		}
		if digest.FromBytes(blob) != want.Digest {
			return "", fmt.Errorf("the blob %s of %s has other bytes", want.Digest, name)
		}
	}
	return digest.FromBytes(text), nil
}
