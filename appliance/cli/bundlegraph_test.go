package cli_test

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/ocitest"
)

// A vendor is an update service and a registry without tags. It maps digests, and the word graph, to its answers.
type vendor map[string]string

func (v vendor) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	text, known := v[path.Base(r.URL.Path)]
	switch {
	case r.URL.Path == "/moved":
		http.Redirect(w, r, "/graph?"+r.URL.RawQuery, http.StatusFound)
	case r.URL.Path == "/plain":
		http.Redirect(w, r, "http://"+r.Host+"/graph", http.StatusFound)
	case r.URL.Path == "/v2/":
	case !known || strings.Contains(r.URL.Path, "/referrers/"):
		http.NotFound(w, r)
	default:
		w.Header().Set("Content-Type", ocispec.MediaTypeImageManifest)
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(text))
	}
}

// image stores an image whose list of components has the given text.
func (v vendor) image(t *testing.T, references string) digest.Digest {
	t.Helper()
	layer := ocitest.Tar(t, ocitest.Text("release-manifests/image-references", references))
	config := ocitest.Config(`{"os":"linux","architecture":"amd64"}`)
	image := ocitest.New(config, ocitest.NewBlob(ocispec.MediaTypeImageLayer, layer))
	for d, content := range image.Contents() {
		v[d.String()] = string(content)
	}
	return image.Digest
}

// startVendor serves 4.20.1 to 4.20.5. Updates lead from 1 over 3 to 4, the second with a risk.
func startVendor(t *testing.T) *httptest.Server {
	t.Helper()
	v := vendor{}
	s := httptest.NewUnstartedServer(v)
	var nodes []string
	for n := 1; n <= 5; n++ {
		host, part := s.Listener.Addr(), v.image(t, fmt.Sprint("part ", n))
		d := v.image(t, fmt.Sprintf(`{"spec":{"tags":[{"name":"cli","from":{"name":"%s/parts@%s"}}]}}`, host, part))
		nodes = append(nodes, fmt.Sprintf(`{"version":"4.20.%d","payload":"%s/ocp@%s"}`, n, host, d))
	}
	v["graph"] = `{"nodes":[` + strings.Join(nodes, ",") + `],"edges":[[0,1],[1,2],[0,2]],"conditionalEdges":[` +
		`{"edges":[{"from":"4.20.3","to":"4.20.4"}],"risks":[{"name":"Leak","url":"https://r.test/leak"}]}]}`
	s.StartTLS()
	t.Cleanup(s.Close)
	return s
}

func TestBundleOfAnUpdatePath(t *testing.T) {
	s, home := startVendor(t), t.TempDir()
	create := func(code int, to, says string, args ...string) (dir string) {
		t.Helper()
		dir = t.TempDir()
		cmd := exec.CommandContext(t.Context(), "skerry", append([]string{"bundle", "create", dir, "-f", "-"}, args...)...)
		cmd.Env = []string{"HOME=" + home, "SKERRY_DATA=" + home, "UPDATE_URL_OVERRIDE=" + s.URL + "/moved"}
		cmd.Stdin = strings.NewReader("kind: ImageSetConfiguration\napiVersion: mirror.openshift.io/v2alpha1\nmirror:\n" +
			"  platform: {channels: [{name: stable-4.20, shortestPath: true, minVersion: 4.20.1, maxVersion: " + to + "}]}")
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != code || !strings.Contains(string(out), says) {
			t.Fatalf("to %s, %q: %v, want exit code %d and %q:\n%s", to, args, err, code, says, out)
		}
		return dir
	}
	certs := filepath.Join(".config/containers/certs.d", s.Listener.Addr().String())
	create(1, "4.20.4", "save the certificate as ~/"+certs)
	create(1, "4.20.4", "/none: it returned 404", "--graph", s.URL+"/none", "--insecure", s.Listener.Addr().String())

	if err := os.MkdirAll(filepath.Join(home, certs), 0o700); err != nil {
		t.Fatal(err)
	}
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})
	write(t, filepath.Join(home, certs, "ca.crt"), string(ca))
	create(1, "4.20.4", "redirects to plain HTTP", "--graph", s.URL+"/plain")

	dir := create(0, "4.20.4", "stable-4.20: 3 releases for amd64: 4.20.1 -> 4.20.3 -> 4.20.4\n"+
		"  the update from 4.20.3 to 4.20.4 has the known risk Leak https://r.test/leak\n")
	if got, want := bundled(t, dir), "[4.20.1-x86_64][4.20.3-x86_64][4.20.4-x86_64][][][]"; got != want {
		t.Errorf("tags of the images: %s, want %s", got, want)
	}
	dir = create(3, "4.20.5", "Left out: the update path of stable-4.20 for amd64")
	if got, want := bundled(t, dir), "[4.20.1-x86_64][]"; got != want {
		t.Errorf("tags of the images without a path: %s, want %s", got, want)
	}
}

// bundled returns the tags of each manifest in a bundle.
func bundled(t *testing.T, dir string) (tags string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, bundle.IndexName))
	if err != nil {
		t.Fatal(err)
	}
	var x bundle.Index
	if err := json.Unmarshal(text, &x); err != nil {
		t.Fatal(err)
	}
	for _, r := range x.Repositories {
		for _, m := range r.Manifests {
			tags += fmt.Sprint(m.Tags)
		}
	}
	return tags
}
