package node_test

import (
	"bytes"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

// tellingConfig is a configuration of which every reader shows something with the word "telltale".
const tellingConfig = `{"os":"linux","architecture":"telltale","config":{"Env":["KEY=telltale"],` +
	`"Labels":{"operators.operatorframework.io.index.configs.v1":"/configs"}}}`

// configDescriptor describes a configuration, with any size.
func configDescriptor(config []byte, size int) string {
	return fmt.Sprintf(`{"mediaType":%q,"digest":%q,"size":%d}`,
		ocispec.MediaTypeImageConfig, digest.FromBytes(config), size)
}

// readersShowing returns the paths whose answers about the image namespace/index:tag show its [tellingConfig].
func (n *node) readersShowing(namespace, tag string) (paths []string) {
	n.t.Helper()
	repo := namespace + "/index"
	for path, sign := range map[string]string{
		api.Prefix + "/image?repository=" + repo + "&reference=" + tag:                          "telltale",
		api.Prefix + "/tags?repository=" + repo + "&match=" + tag:                               "telltale",
		"/apis/image.openshift.io/v1/namespaces/" + namespace + "/imagestreamtags/index:" + tag: "telltale",
		api.Prefix + "/catalogs": fmt.Sprintf(`%q,"tag":%q`, repo, tag),
	} {
		if strings.Contains(n.want(http.StatusOK, http.MethodGet, path, "", nil), sign) {
			paths = append(paths, path)
		}
	}
	return paths
}

// I7: the readers ask as the administrator, so only the link of the repository can keep the configuration from them.
func TestManifestsOpenNoBlobsOfOtherRepositories(t *testing.T) {
	faketime.Parallel(t)
	far, n, l := startCache(t, "")
	config := []byte(tellingConfig)
	n.putImage("secret/index", "v1", config, []byte("layer"))
	if got := n.readersShowing("secret", "v1"); len(got) != 4 { // this also fills the caches
		t.Fatalf("only %q show the configuration of the repository itself", got)
	}
	hidden := configDescriptor(config, len(config))

	const other = "application/vnd.x+json"
	refusal := n.want(http.StatusBadRequest, http.MethodPut, "/v2/team/index/manifests/a", other,
		[]byte(`{"Config":`+hidden+`}`))
	if !strings.Contains(refusal, "MANIFEST_INVALID") {
		t.Errorf("a key in another case: %s", refusal)
	}

	for tag, body := range map[meta.Tag]string{
		"case":     `{"Config":` + hidden + `}`,
		"unlinked": `{"config":` + hidden + `}`,
		"size":     `{"config":` + configDescriptor(config, -1) + `}`,
	} {
		n.storeManifest("team/index", tag, other, []byte(body))
		if got := n.readersShowing("team", string(tag)); len(got) > 0 {
			t.Errorf("the stored manifest %s is a permission for %q", body, got)
		}
	}

	// Another registry has a manifest that names the configuration, but does not have the configuration.
	claim := []byte(`{"schemaVersion":2,"config":` + hidden + `}`)
	far.storeManifest("index", "claim", manifestType, claim)
	n.want(http.StatusOK, http.MethodGet, "/v2/plant/index/manifests/claim", "", nil)
	if got := n.readersShowing("plant", "claim"); len(got) > 0 || l.gets("/blobs/") == 0 {
		t.Errorf("a manifest of a cache is a permission for %q; its upstream was asked %d times", got, l.gets("/blobs/"))
	}
	far.putBlob("index", config)
	eventuallySlow(t, "the configuration that the upstream has is shown", func() bool {
		return len(n.readersShowing("plant", "claim")) == 4
	})
}

func TestAConfigurationIsLimitedByItsRealSize(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	for tag, config := range map[string][]byte{
		"large":   append([]byte(tellingConfig), bytes.Repeat([]byte(" "), 4<<20)...),
		"crowded": []byte(`{"history":[` + strings.Repeat("{},", 300_000) + "{}]," + tellingConfig[1:]),
	} {
		n.putBlob("team/index", config)
		n.want(http.StatusCreated, http.MethodPut, "/v2/team/index/manifests/"+tag, manifestType,
			[]byte(`{"schemaVersion":2,"config":`+configDescriptor(config, 2)+`}`))
		if got := n.readersShowing("team", tag); len(got) > 0 {
			t.Errorf("%q have read the %s configuration", got, tag)
		}
	}
}

func TestAStoredManifestThatWouldBeRefusedStaysUsable(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	config := []byte(tellingConfig)
	n.putBlob("team/index", config)
	body := []byte(`{"schemaVersion":2,"schemaVersion":2,"config":` + configDescriptor(config, len(config)) + `}`)
	n.storeManifest("team/index", "v1", manifestType, body, digest.FromBytes(config))
	n.want(http.StatusCreated, http.MethodPut, "/v2/team/index/manifests/v2", manifestType, body)
	n.putBlob("new/index", config)
	n.want(http.StatusBadRequest, http.MethodPut, "/v2/new/index/manifests/v1", manifestType, body)
	_, err := n.client().CopyImage(t.Context(), api.CopyRequest{Source: "team/index:v1", Target: "copy/index"})
	if err != nil {
		t.Fatal(err)
	}
	if got := n.readersShowing("copy", "v1"); len(got) != 4 {
		t.Errorf("only %q show the copy", got)
	}
	if got := n.want(http.StatusOK, http.MethodGet, "/v2/copy/index/manifests/v1", "", nil); got != string(body) {
		t.Errorf("the copy is %s", got)
	}
	n.want(http.StatusAccepted, http.MethodDelete, "/v2/team/index/manifests/"+digest.FromBytes(body).String(), "", nil)
}

// storeManifest stores a manifest with these references and without checks, as an earlier version may have done.
func (n *node) storeManifest(repo meta.RepoName, tag meta.Tag, kind string, payload []byte, blobs ...digest.Digest) {
	n.t.Helper()
	n.noError(n.a.Parts().Meta.PutManifest(n.t.Context(), meta.PutManifest{
		Repo: repo, Tags: []meta.Tag{tag}, Digest: digest.FromBytes(payload), MediaType: kind, Payload: payload,
		Blobs: blobs, Actor: "admin",
	}))
}
