package plane

import (
	_ "embed"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/test/await"
)

//go:embed openshift.yaml
var openshift string

// Images is OpenShift's API for images, image.openshift.io/v1, as ../servers/images stands
// in for it. Clients find it at the API server of its plane, like any other API.
//
//	images := p.StartImages("image-registry.openshift-image-registry.svc:5000")
//	images.Fail(plane.Fault{Verb: "create", Resource: "imagestreammappings", Status: 429, Times: 3})
//	images.ExpireWatches()
//	images.Stop() // the API server says 503
//
// Its methods are for the test's own goroutine.
type Images struct {
	Registry string // host of the integrated registry, of which streams tell; Start reads it

	t       testing.TB
	plane   *Plane
	address string
	control string // where it is told of faults
	server  *program
}

// A Fault is an answer in place of the right one.
type Fault struct {
	Verb      string `json:"verb"`      // get, list, watch, create, update, patch or delete; all when empty
	Resource  string `json:"resource"`  // with its subresource, as in imagestreams/status; all when empty
	Namespace string `json:"namespace"` // all when empty
	Status    int    `json:"status"`    // of the answer; 0 gives none until the client goes
	Times     int    `json:"times"`     // how many requests it befalls; all when 0
	After     bool   `json:"after"`     // do what was asked, and only then answer so
}

// StartImages has the control plane serve OpenShift's API for images, and waits until it does.
// It brings OpenShift's roles too, in place of those that packaging/kubernetes/roles.yaml may have
// made before. Registry is the host of the integrated registry; it may be empty.
func (p *Plane) StartImages(registry string) *Images {
	p.t.Helper()
	i := &Images{Registry: registry, t: p.t, plane: p, address: await.FreeAddress(p.t), control: await.FreeAddress(p.t)}
	_, port, _ := net.SplitHostPort(i.address)
	i.launch()
	p.Apply(ImagesAPI(port))
	i.ready()
	return i
}

// ImagesAPI returns the documents that lead image.openshift.io to a port of localhost, and OpenShift's roles.
func ImagesAPI(port string) string { return strings.ReplaceAll(openshift, "PORT", port) }

func (i *Images) launch() {
	i.t.Helper()
	p := i.plane
	i.server = launch(i.t, "images", "-listen", i.address, "-control", i.control, "-etcd", "http://"+p.etcd,
		"-kubeconfig", p.Admin, "-cert", p.file("server.crt"), "-key", p.file("server.key"),
		"-proxy-ca", p.file("ca.crt"), "-proxy-name", aggregator, "-internal-registry", i.Registry)
	awaitListener(i.t, "the API for images", i.address)
}

// ready waits until the API server knows that the API is there, and it answers.
func (i *Images) ready() {
	i.t.Helper()
	i.plane.Kubectl("wait", "--for", "condition=Available", "apiservice/v1.image.openshift.io")
	i.plane.await("get", "--raw", "/apis/image.openshift.io/v1/imagestreams?limit=1")
}

// Stop ends it: the API server has nobody to ask, and says so.
func (i *Images) Stop() { i.server.kill() }

// Start starts it again after Stop, without faults, and waits until it answers.
func (i *Images) Start() {
	i.t.Helper()
	i.launch()
	// The API server looks at once when something changes, else within half a minute.
	now := time.Now().Format(time.RFC3339Nano)
	i.plane.Kubectl("annotate", "--overwrite", "apiservice/v1.image.openshift.io", "started="+now)
	i.ready()
}

// Fail has it answer wrongly from now on, in place of the faults before; none heal it.
func (i *Images) Fail(faults ...Fault) {
	i.t.Helper()
	text, err := json.Marshal(append([]Fault{}, faults...))
	if err != nil {
		i.t.Fatal(err)
	}
	i.tell(http.MethodPut, "/faults", string(text))
}

// ExpireWatches ends every watch with 410 Expired, as if it had been away for too long.
func (i *Images) ExpireWatches() {
	i.t.Helper()
	i.tell(http.MethodPost, "/expire", "")
}

// Writes is how many requests other than GET it has had since it started.
func (i *Images) Writes() (n int) {
	i.t.Helper()
	if err := json.Unmarshal(i.tell(http.MethodGet, "/writes", ""), &n); err != nil {
		i.t.Fatal(err)
	}
	return n
}

func (i *Images) tell(method, path, body string) (said []byte) {
	i.t.Helper()
	r, err := http.NewRequestWithContext(i.t.Context(), method, "http://"+i.control+path, strings.NewReader(body))
	if err != nil {
		i.t.Fatal(err)
	}
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		i.t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil || answer.StatusCode != http.StatusOK {
		i.t.Fatalf("%s %s: %s: %s (%v)", method, path, answer.Status, text, err)
	}
	return text
}
