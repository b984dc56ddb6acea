//go:build storage

package storage

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/skerry"
)

const modelHost = "registry.ollama.ai"

func weightsOf(name string) []byte { return bytes.Repeat([]byte(name), 500_000) }

func newModel(name string) ocitest.Image {
	return ocitest.New(ocitest.Config(fmt.Sprintf(`{"os":"linux","architecture":"amd64","model_family":%q}`, name)),
		ocitest.NewBlob("application/vnd.ollama.image.model", weightsOf(name)),
		ocitest.NewBlob("application/vnd.ollama.image.license", "the license of "+name))
}

// startLibrary starts a proxy that plays Ollama's registry: it has no /v2/, no lists and no digest header, and serves
// manifests only by tag. It returns the variables that send all requests for other hosts to it.
func startLibrary(t *testing.T) (env []string) {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		kind, reference := path.Split(r.URL.Path)
		model := newModel(path.Base(path.Dir(path.Clean(kind))))
		blob := slices.IndexFunc(model.Blobs, func(b ocitest.Blob) bool { return b.Digest.String() == reference })
		switch isManifest := path.Base(kind) == "manifests"; {
		case isManifest && reference == "1b":
			http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(model.Payload))
		case isManifest && strings.HasPrefix(reference, "sha256:"):
			w.WriteHeader(http.StatusInternalServerError)
		case blob >= 0:
			http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(model.Blobs[blob].Content))
		default:
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(s.Close)
	return []string{"HTTP_PROXY=" + s.URL, "HTTPS_PROXY=" + s.URL, "NO_PROXY=localhost"}
}

// An ollama is the real server of that name.
type ollama struct {
	t    *testing.T
	home string
	env  []string
}

func startOllama(t *testing.T, proxy []string, ca string) ollama {
	t.Helper()
	o, addr := ollama{t: t, home: t.TempDir()}, await.OwnAddresses(t, 1)[0]
	o.env = append([]string{"HOME=" + o.home, "OLLAMA_HOST=" + addr, "OLLAMA_NO_CLOUD=1", "SSL_CERT_FILE=" + ca}, proxy...)
	run(t, addr, "env", slices.Concat(o.env, []string{"ollama", "serve"})...)
	return o
}

// wantPull pulls a model, and compares its weights with those of newModel(content).
func (o ollama) wantPull(from client, name, content string) {
	o.t.Helper()
	cmd := exec.CommandContext(o.t.Context(), "ollama", "pull", from.Addr+"/"+name+":1b")
	cmd.Env = o.env
	if out, err := cmd.CombinedOutput(); err != nil {
		o.t.Errorf("pull %s: %v\n%q", name, err, out[max(0, len(out)-300):])
		return
	}
	want := weightsOf(content)
	got, err := os.ReadFile(filepath.Join(o.home, ".ollama/models/blobs/sha256-"+digest.FromBytes(want).Encoded()))
	if err != nil || !bytes.Equal(got, want) {
		o.t.Errorf("%s has other weights: %v", name, err)
	}
}

func TestOllamaPullsModels(t *testing.T) {
	t.Run("bucket", func(t *testing.T) { pullModels(t, openGarage(t).options("--grace", "1h")) })
	t.Run("disks", func(t *testing.T) { pullModels(t, skerry.Options{}) })
}

// pullModels brings models to three nodes with TLS, in each way.
func pullModels(t *testing.T, options skerry.Options) {
	t.Helper()
	proxy := startLibrary(t)
	options.Env = slices.Concat(options.Env, proxy, []string{"XDG_CACHE_HOME=" + t.TempDir()})
	all := startNodes(t, 3, options)
	first, o := all[0], startOllama(t, proxy, all[0].CA)
	publish := func(namespace string) {
		first.command("role", "grant", "system:image-puller", "--group", "system:unauthenticated", "--on", namespace)
	}
	publish(modelHost)

	disk := t.TempDir()
	first.command("bundle", "create", disk, "--insecure", modelHost, "--platform", "linux/arm64",
		modelHost+"/library/loaded:1b", modelHost+"/someone/tuned:1b")
	first.command("bundle", "load", disk)
	o.wantPull(all[1], "library/loaded", "loaded")
	o.wantPull(all[2], "someone/tuned", "tuned")

	first.command("upstream", "create", modelHost, "--plain-http")
	for i, node := range all {
		name := fmt.Sprint("cached", i)
		o.wantPull(node, "library/"+name, name)
	}
	o.wantPull(all[1], "someone/tuned", "tuned")

	first.command("patch", "upstream", modelHost, "-p",
		`{"spec": {"mirror": [{"repository": "someone/mirrored", "tags": ["1b"], "platforms": ["linux/arm64"]}]}}`)
	list := filepath.Join(disk, "models.txt")
	if err := os.WriteFile(list, []byte(modelHost+"/someone/mirrored:1b"), 0o600); err != nil {
		t.Fatal(err)
	}
	first.until("the model is mirrored", func() bool {
		_, code := first.Run("ready", "--file", list, "--platform", "linux/arm64", "--data", first.Options.Data)
		return code == 0
	})
	o.wantPull(all[2], "someone/mirrored", "mirrored")

	publish("library")
	first.command("import", modelHost+"/library/imported:1b", "library/copy")
	o.wantPull(all[1], "library/copy", "imported")
	newModel("own").Push(t, first.Target(), "library/cached0", "1b")
	o.wantPull(all[2], "library/cached0", "own")

	agent := http.Header{"User-Agent": {"ollama/0.24.0"}}
	own := digest.FromBytes(weightsOf("own"))
	_, _, got := first.Do(http.MethodGet, "/v2/library/cached0/blobs/"+own.String(), agent, nil)
	if digest.FromBytes(got) != own {
		t.Errorf("the response with the location has %d other bytes", len(got))
	}
	if status, _, _ := first.Do(http.MethodGet, "/v2/team/typo/manifests/1b", agent, nil); status != http.StatusNotFound {
		t.Errorf("a stranger's model under the name of a team: status %d", status)
	}
}
