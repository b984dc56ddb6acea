package promises_test

import (
	"errors"
	"fmt"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/olm"
)

// This file has what the stored data contains from release 1.6.0 on.

const monitoringToken = "prometheus"

func addMonitoringToken(r *registry, secrets map[string]string) {
	r.t.Helper()
	out := r.run("", "token", "create", monitoringToken, "--expires", "never",
		"--role", "registry-monitoring", "--on", "*")
	secrets[monitoringToken] = strings.TrimSpace(out)
}

func monitoringReadsOnlyMetrics(r *registry, secret string) {
	r.t.Helper()
	account := monitoringToken + ":" + secret
	r.want(200, account, "GET", "/metrics", "", nil)
	r.want(403, account, "GET", api.Prefix+"/status", "", nil)
	r.want(403, account, "GET", "/v2/team/app/manifests/latest", "", nil)
}

// blockImageIDs leaves a blocked image with a copy under another digest, and a block that names only an image ID.
func blockImageIDs(r *registry) {
	r.t.Helper()
	const repo = "team/copies"
	push := func(tag, text string) (id string) {
		layer := r.blob(ann, repo, ocispec.MediaTypeImageLayer, text)
		config := r.blob(ann, repo, ocispec.MediaTypeImageConfig,
			fmt.Sprintf(`{"architecture":"amd64","os":"linux","rootfs":{"type":"layers","diff_ids":[%q]}}`, layer.Digest))
		r.manifest(ann, repo, tag, manifestType, map[string]any{
			"config": config, "layers": []descriptor{layer}, "annotations": map[string]string{"org.example.tag": tag},
		})
		return config.Digest
	}
	push("original", "tainted")
	push("copy", "tainted")
	r.run("", "block", repo+":original", "--reason", blockReason, "--yes")
	r.run("", "block", push("by-id", "blocked by its ID"), "--reason", blockReason, "--yes")
}

func copiesStayBlocked(r *registry) {
	r.t.Helper()
	const path = "/v2/team/copies/manifests/"
	stored := r.want(200, r.User+":"+r.Password, "GET", path+"copy", "", nil).body
	another := []byte(strings.Replace(string(stored), `"copy"`, `"another"`, 1))
	r.want(403, ann, "GET", path+"copy", "", nil)
	r.want(403, ann, "PUT", path+"another", manifestType, another)

	r.run("", "unblock", "team/copies:original")
	r.want(200, ann, "GET", path+"copy", "", nil)
	r.want(201, ann, "PUT", path+"another", manifestType, another)
	r.want(403, ann, "GET", path+"by-id", "", nil)
}

// renameCatalogs leaves the records of two catalogs with targets. Only the first target replaces the vendor's name.
func renameCatalogs(r *registry, admin string) {
	r.t.Helper()
	for repo, record := range map[string]olm.Record{
		"operators.example/first":   {Catalog: true},
		"operators.example/storage": {Catalog: true, RenamedFrom: "operators.example/first:v1"},
		"operators.example/second":  {Catalog: true, OwnName: true},
		"operators.example/mesh":    {Catalog: true, RenamedFrom: "operators.example/second:v1"},
	} {
		d := r.image(admin, repo, "v1", repo)
		r.blob(admin, repo, ocispec.MediaTypeEmptyJSON, "{}")
		b := record.Manifest(ocispec.Descriptor{MediaType: d.MediaType, Digest: digest.Digest(d.Digest), Size: int64(d.Size)})
		r.want(201, admin, "PUT", "/v2/"+repo+"/manifests/"+describe("", b).Digest, manifestType, b)
	}
}

func catalogsKeepTheirTargets(r *registry) {
	r.t.Helper()
	all := string(r.want(200, r.User+":"+r.Password, "GET", api.Prefix+"/catalogs", "", nil).body)
	if strings.Count(all, `"renamedTo"`) != 1 || !strings.Contains(all, `"operators.example/storage:v1"`) {
		r.t.Errorf("only the first catalog must be replaced: %s", all)
	}
}

// blockAtUpstream leaves a cached image that its upstream has blocked. The upstream is offline afterwards.
func blockAtUpstream(r *registry, admin string) {
	r.t.Helper()
	vendor := serve(r.t, r.t.TempDir())
	vendor.run("", "role", "grant", "system:image-puller", "--group", "system:unauthenticated", "--on", "shop")
	const layer = "blocked there"
	vendor.PushTyped("shop/app:v1", ocispec.MediaTypeImageConfig, ocispec.MediaTypeImageLayer, []byte(layer))
	r.run("", "upstream", "create", "vendor", "--registry", vendor.Addr, "--upstream-ca", vendor.CA)
	r.run("", "patch", "upstream", "vendor", "-p", "spec: {freshFor: 1s}")
	const cached = "/v2/vendor/shop/app/"
	r.want(200, admin, "GET", cached+"manifests/v1", "", nil)
	for _, blob := range []string{"{}", layer} {
		r.want(200, admin, "GET", cached+"blobs/"+digest.FromString(blob).String(), "", nil)
	}

	vendor.run("", "block", "shop/app:v1", "--reason", blockReason, "--yes")
	r.Await("the block at the upstream", func() error {
		r.want(200, admin, "GET", cached+"manifests/v1", "", nil)
		return checkUpstreamBlock(r)
	})
	r.run("", "patch", "upstream", "vendor", "-p", "spec: {offline: true}")
}

func checkUpstreamBlock(r *registry) error {
	if out := r.run("", "status", "-o", "json"); !strings.Contains(out, "skerry block vendor/shop/app@") {
		return errors.New("the status lacks the block at the upstream: " + out)
	}
	return nil
}

func failedImagesGetNoRunningTag(r *registry) {
	r.t.Helper()
	const path = "/v2/" + gatedRepo + "/manifests/"
	failed := r.want(200, ann, "GET", path+"failed", "", nil).body
	r.want(403, ann, "PUT", path+"passed", manifestType, failed)
	r.want(200, bob, "GET", path+"passed", "", nil)
}
