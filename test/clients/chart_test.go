//go:build clients

package clients

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
)

// TestABundleHasTheImagesThatHelmTemplateShows renders charts with both programs, with the same options.
func TestABundleHasTheImagesThatHelmTemplateShows(t *testing.T) {
	t.Parallel()
	b := newBox(t)
	proxy := httptest.NewServer(http.NotFoundHandler()) // a wrong name must not reach another registry
	defer proxy.Close()
	b.env = append(b.env, "HTTPS_PROXY="+proxy.URL, "HTTP_PROXY="+proxy.URL)
	b.skopeoLogin()
	for _, f := range txtar.Parse([]byte(b.read("../../appliance/airgap/imageset/testdata/charts.txtar"))).Files {
		b.write(f.Name, strings.ReplaceAll(string(f.Data), "r.test", b.Addr))
	}
	b.run("helm", "package", "stack")
	b.write("site.yaml", "windows: {enabled: true}\nmetrics: {image: {tag: 2.1}}\n")
	names := func(text string) (all []string) {
		for _, m := range regexp.MustCompile(`127\.0\.0\.1[:-]\d+/([\w/]+:[\w.]+)`).FindAllStringSubmatch(text, -1) {
			all = append(all, m[1])
		}
		slices.Sort(all)
		return slices.Compact(all)
	}
	for i, c := range []struct{ flags, fields string }{
		{"ingress --set backend.enabled=true", "ingress, values: {backend: {enabled: true}}"},
		{"stack-1.0.0.tgz -f site.yaml", "stack-1.0.0.tgz, valuesFiles: [site.yaml]"},
		{
			"certs --kube-version 1.33.2 --api-versions route.openshift.io/v1",
			"certs, kubeVersion: 1.33.2, apiVersions: [route.openshift.io/v1]",
		},
	} {
		shown := b.run("helm", append([]string{"template"}, strings.Fields(c.flags)...)...)
		want := names(shown)
		for _, image := range want {
			repo, tag, _ := strings.Cut(image, ":")
			if err := b.Push(repo, tag, []byte("layer")); err != nil {
				t.Fatal(err)
			}
		}
		for j, file := range []string{
			"kind: ImageSetConfiguration\napiVersion: mirror.openshift.io/v2alpha1\n" +
				"mirror: {helm: {local: [{name: app, path: " + c.fields + "}]}}\n",
			shown,
		} {
			disk := b.path("disk" + strconv.Itoa(2*i+j))
			if got := names(b.skerry("bundle", "create", disk, "-f", b.write("list.yaml", file))); len(want) < 3 ||
				!slices.Equal(got, want) {
				t.Errorf("helm template %s shows %q, but the bundle of %.40q has %q", c.flags, want, file, got)
			}
		}
	}
}
