package airgap_test

import (
	"crypto/sha256"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/doc"
	"skerry.dev/skerry/appliance/oci/ocitest"
)

// fluxBlock returns the code block of the manual's example that has a text.
func (s *site) fluxBlock(text string) string {
	s.t.Helper()
	page, err := fs.ReadFile(doc.Files, "air-gaps-charts.md")
	s.noError(err)

	_, example, _ := strings.Cut(string(page), "## Example: a Flux repository")
	for block := range strings.SplitSeq(example, "\n\n") {
		if strings.HasPrefix(block, "    ") && strings.Contains(block, text) {
			return strings.ReplaceAll("\n"+block, "\n    ", "\n")
		}
	}
	s.t.Fatalf("the example has no block with %q", text)
	return ""
}

// serveCharts starts a classic repository with versions of the chart shop, and the registry of its image.
func (s *site) serveCharts(versions ...string) (url, host string) {
	images := new(ocitest.Origin)
	images.Add("team/app", "1", ocitest.NewImage("app"))
	mux := http.NewServeMux()
	mux.Handle("/", images)
	server := httptest.NewServer(mux)
	s.t.Cleanup(server.Close)
	host = server.Listener.Addr().String()

	index := "apiVersion: v1\nentries:\n  shop:\n"
	for _, v := range versions {
		archive := ocitest.Layer(s.t, ocitest.Texts(
			"shop/Chart.yaml", "apiVersion: v2\nname: shop\nversion: "+v+"\n",
			"shop/templates/pod.yaml", "apiVersion: v1\nkind: Pod\nmetadata: {name: shop}\n"+
				"spec: {containers: [{name: a, image: '"+host+"/team/app:1'}]}\n")...)
		name := fmt.Sprintf("%x.tgz", sha256.Sum256(archive))
		index += fmt.Sprintf("  - {name: shop, version: %q, urls: [%s]}\n", v, name)
		mux.HandleFunc("/"+name, func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(archive) })
	}
	mux.HandleFunc("/index.yaml", func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(index)) })
	return server.URL, host
}

// carryChart carries a version of the chart with the original files of the example, and returns these.
func (s *site) carryChart(url, host, version string) (original, output string) {
	s.t.Helper()
	original = s.file(strings.NewReplacer("https://charts.example/stable", url, "1.x", version).
		Replace(s.fluxBlock("charts.example")))

	disk := filepath.Join(s.t.TempDir(), "disk")
	output = s.run("bundle", "create", disk, "--file", original, "--insecure", host)
	s.run("bundle", "load", disk)
	return original, output
}

// farFiles writes the changed files of the example, with further replacements.
func (s *site) farFiles(replacements ...string) string {
	text := strings.NewReplacer(replacements...).Replace(s.fluxBlock("certSecretRef"))
	return s.file(strings.ReplaceAll(text, "registry.example:5000", s.Addr))
}

// ready checks a file, and fails the test unless the result is as wanted and the output has the parts.
func (s *site) ready(want bool, args []string, parts ...string) {
	s.t.Helper()
	output, code := s.Run(append([]string{"ready", "--data", s.Options.Data, "--file"}, args...)...)
	if wantCode := map[bool]int{true: 0, false: 3}[want]; code != wantCode {
		s.t.Errorf("ready exits with %d, want %d:\n%s", code, wantCode, output)
	}
	s.wantText(output, parts...)
}

func TestTheManualsExampleWithFlux(t *testing.T) {
	s := newSite(t)
	url, host := s.serveCharts("v1.15.0", "v1.16.0")
	original, output := s.carryChart(url, host, "1.x")
	s.wantText(s.fluxBlock("$ skerry bundle create"), "charts/shop:v1.16.0, a Helm chart; helm needs --version v1.16.0")
	s.wantText(output, "charts/shop:v1.16.0, a Helm chart; helm needs --version v1.16.0")

	s.ready(true, []string{s.farFiles()}, "everything is here")
	s.ready(true, []string{original}, "set the version to v1.16.0", "everything is here")
	s.ready(false, []string{s.farFiles("v1.16.0", "1.x")}, "set the version to v1.16.0")
	s.ready(true, []string{s.farFiles("type: oci", "")}, "add type: oci", "read the warnings")

	create, _, _ := strings.Cut(s.fluxBlock("token create"), ">")
	token := strings.TrimSpace(s.run(strings.Fields(create)[1:]...))
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, s.URL+"/v2/charts/shop/tags/list", nil)
	s.noError(err)
	request.SetBasicAuth("flux", token[strings.LastIndexAny(token, " \n")+1:])
	response, err := s.Client().Do(request)
	s.noError(err)
	if s.noError(response.Body.Close()); response.StatusCode != http.StatusOK {
		t.Errorf("the token of Flux gets %s", response.Status)
	}
}

func TestReadyResolvesVersionsAsFluxDoes(t *testing.T) {
	s := newSite(t)
	versions := []string{"1.15.0", "v1.16.0", "2.0.0", "v2.0.0", "105.0.0+up1.2.3", "v106.0.0"}
	url, host := s.serveCharts(versions...)
	for _, v := range versions {
		s.carryChart(url, host, v)
	}

	for _, c := range []struct {
		version string
		ready   bool
		says    string
	}{
		{"1.16.0", false, "set the version to v1.16.0"},
		{"v1.16.x", false, "set the version to v1.16.0"},
		{"105.0.0", false, "set the version to 105.0.0+up1.2.3"},
		{"105.0.0_up1.2.3", false, "set the version to 105.0.0+up1.2.3"},
		{"1.x", true, "Flux takes the chart shop:1.15.0"},
		{"", true, "overlooks v106.0.0"},
		{"2.x", true, "0\nReady"},
		{"105.x", true, "0\nReady"},
		{"105.0.0+up1.2.3", true, "0\nReady"},
	} {
		s.ready(c.ready, []string{s.farFiles("v1.16.0", c.version)}, c.says)
	}

	address := "oci://" + s.Addr + "/charts/shop"
	for ref, ready := range map[string]bool{"tag: 1.16.0": false, "tag: v1.16.0": true, "semver: 1.16.0": true} {
		s.ready(ready, []string{s.file("apiVersion: source.toolkit.fluxcd.io/v1\nkind: OCIRepository\n" +
			"metadata: {name: shop}\nspec: {url: '" + address + "', ref: {" + ref + "}}\n---\n" +
			"apiVersion: helm.toolkit.fluxcd.io/v2\nkind: HelmRelease\nmetadata: {name: shop}\n" +
			"spec: {chartRef: {kind: OCIRepository, name: shop}}\n")})
	}
	s.ready(false, []string{s.file(address + ":1.16.0")}, "set the version to v1.16.0")
}

func TestTheFileOfMissingChartsNamesNoFarRegistry(t *testing.T) {
	s, need := newSite(t), filepath.Join(t.TempDir(), "need.yaml")
	for far, near := range map[string]string{
		"oci://registry.example:5000/vendor.example/charts":      "url: oci://vendor.example/charts\n",
		"oci://registry.example:5000/vendor.example-8443/charts": "url: oci://vendor.example:8443/charts\n",
		"oci://vendor.example/other.example":                     "url: oci://vendor.example/other.example\n",
		"https://charts.example/stable":                          "url: https://charts.example/stable\n",
		"oci://registry.example:5000/charts":                     "",
		"https://registry.example:5000/files/charts":             "",
	} {
		says := "carry it to the other side"
		if near == "" {
			says = "need.yaml does not have /"
		}
		s.ready(false, []string{s.farFiles("oci://registry.example:5000/charts", far), "--missing", need}, says)

		text, err := os.ReadFile(need)
		s.noError(err)
		if !strings.Contains(string(text), near) || strings.Contains(string(text), "127.0.0.1") {
			t.Errorf("for %s, the file has:\n%s", far, text)
		}
	}
}

func TestReadyWarnsOfANameThatContainerdCannotPull(t *testing.T) {
	s := newSite(t)
	ocitest.NewImage("pause").Push(t, ocitest.Registry{URL: s.URL, User: s.User, Password: s.Password},
		"docker.io/library/pause", "3")

	s.ready(true, []string{s.file(s.Addr + "/docker.io/library/pause:3\npause:3")}, "everything is here")
	for _, short := range []string{"/pause", "/library/pause"} {
		s.ready(true, []string{s.file(s.Addr + short + ":3")},
			"cannot pull "+s.Addr+short+": write the full name, such as "+s.Addr+"/docker.io/library/pause", "read the warnings")
	}
}
