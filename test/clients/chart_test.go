//go:build clients

package clients

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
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

// chartHabits serves one chart in the ways of real repositories. The first element of a path selects the habit.
type chartHabits struct {
	archive []byte
	oci     string // the same chart in a registry
	other   string // a second server, which must get no credentials
	t       *testing.T
}

const provenanceText = "-----BEGIN PGP SIGNED MESSAGE-----\n"

func (h *chartHabits) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	habit, file, _ := strings.Cut(strings.TrimPrefix(r.URL.EscapedPath(), "/"), "/")
	_, password, _ := r.BasicAuth()
	switch {
	case "http://"+r.Host == h.other:
		if !strings.HasPrefix(r.UserAgent(), "Helm/") && password+r.Referer()+r.URL.RawQuery != "" {
			h.t.Errorf("another origin gets %s with %v", r.URL, r.Header)
		}
	case password != "secret", r.URL.RawQuery != "token=1" && file != "moved.tgz":
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	switch {
	case file == "index.yaml":
		link := map[string]string{"up": "../up/a%20b+c.tgz", "query": "a.tgz?own=1", "oci": h.oci}[habit]
		_, _ = fmt.Fprintf(w, "apiVersion: v1\nentries: {app: [{name: app, version: v1.0.0, urls: [%q]}]}",
			cmp.Or(link, "a.tgz"))
	case strings.HasSuffix(file, ".prov"):
		_, _ = io.WriteString(w, provenanceText)
	case habit == "redirect" && file == "a.tgz":
		http.Redirect(w, r, "http://"+r.Host+"/redirect/moved.tgz", http.StatusFound)
	case habit == "storage" && file == "a.tgz":
		http.Redirect(w, r, h.other+"/storage/moved.tgz", http.StatusTemporaryRedirect)
	case habit == "accept" && !strings.Contains(r.Header.Get("Accept"), "application/octet-stream"):
		_, _ = io.WriteString(w, `{"name": "a.tgz"}`)
	case habit == "encoding":
		w.Header().Set("Content-Encoding", "gzip")
		fallthrough
	default:
		_, _ = w.Write(h.archive)
	}
}

// TestABundleHasTheBytesThatHelmPullGets downloads a chart with both programs, and then pulls it from the registry.
func TestABundleHasTheBytesThatHelmPullGets(t *testing.T) {
	t.Parallel()
	b := newBox(t)
	b.skopeoLogin()
	b.write("app/Chart.yaml", "apiVersion: v2\nname: app\nversion: v1.0.0\n")
	b.run("helm", "package", "app")
	b.write("app-v1.0.0.tgz.prov", provenanceText)
	b.input(b.Password, "helm", "registry", "login", b.Addr, "-u", b.User, "--password-stdin")
	b.run("helm", "push", "app-v1.0.0.tgz", "oci://"+b.ref("source"))
	archive := b.read(b.path("app-v1.0.0.tgz"))
	h := &chartHabits{archive: []byte(archive), oci: "oci://" + b.ref("source/app:v1.0.0"), t: t}
	server, other := httptest.NewServer(h), httptest.NewServer(h)
	defer server.Close()
	defer other.Close()
	h.other = other.URL
	for i, habit := range []string{"a%2Fb", "up", "query", "redirect", "storage", "accept", "encoding", "oci"} {
		to := "to" + strconv.Itoa(i)
		same := func(args ...string) (dir string) {
			dir = b.mkdir(to + args[0][:3])
			b.run("helm", append([]string{"pull", "-d", dir}, args...)...)
			if got, _ := filepath.Glob(dir + "/*.tgz"); len(got) != 1 || b.read(got[0]) != archive {
				t.Errorf("%s: helm pull %s gets other bytes in %q", habit, args, got)
			}
			return dir
		}
		url := server.URL + "/" + habit + "?token=1"
		same("app", "--repo", url, "--username", "ann", "--password", "secret")
		file := b.write("list.yaml", "kind: ImageSetConfiguration\napiVersion: mirror.openshift.io/v2alpha1\n"+
			"mirror: {helm: {repositories: [{name: r, url: '"+strings.Replace(url, "//", "//ann:secret@", 1)+"'}]}}")
		if said := b.skerry("bundle", "create", b.path(to), "-f", file); !strings.Contains(said, "--version v1.0.0") {
			t.Errorf("%s: no word about the v:\n%s", habit, said)
		}
		b.skerry("bundle", "load", b.path(to), "--to", to)
		dir := same("oci://"+b.ref(to+"/charts/app"), "--version", "v1.0.0", "--prov")
		if b.read(dir+"/app-v1.0.0.tgz.prov") != provenanceText {
			t.Errorf("%s: the provenance has changed", habit)
		}
	}
	b.refuse("helm", "pull", "oci://"+b.ref("to0/charts/app"), "--version", "1.0.0")
}

// TestAChartInAListIsNotTakenForItsImages follows the advice of the commands until everything is here.
func TestAChartInAListIsNotTakenForItsImages(t *testing.T) {
	t.Parallel()
	near, far := newBox(t), newBox(t)
	near.skopeoLogin()
	near.write("app/Chart.yaml", "apiVersion: v2\nname: app\nversion: 1.0.0\n")
	near.write("app/templates/a.yaml",
		"{apiVersion: v1, kind: Pod, spec: {containers: [{image: '"+near.ref("a/b:1")+"'}]}}")
	near.run("helm", "package", "app")
	near.input(near.Password, "helm", "registry", "login", near.Addr, "-u", near.User, "--password-stdin")
	near.run("helm", "push", "app-1.0.0.tgz", "oci://"+near.ref("c"))
	if err := near.Push("a/b", "1", []byte("layer")); err != nil {
		t.Fatal(err)
	}
	bare := near.write("bare.txt", near.ref("c/app:1.0.0"))
	application := near.write("argo.yaml", "{apiVersion: argoproj.io/v1alpha1, kind: Application, spec: {source: "+
		"{repoURL: '"+near.ref("c")+"', chart: app, targetRevision: 1.x}}}")
	ready := func(file, want string) {
		t.Helper()
		said, stderr, err := far.try("", far.program(), "ready", "--data", far.absolute(far.Options.Data), "-f", file)
		if !strings.Contains(said, want) || (err == nil) != (want == "everything is here") {
			t.Errorf("ready -f %s: %v, want %s:\n%s%s", file, err, want, said, stderr)
		}
	}
	ready(application, "c/app:1.x")
	said := near.skerry("bundle", "create", near.path("1"), "-f", bare)
	if !strings.Contains(said, "images of the chart") {
		t.Errorf("no word about the images:\n%s", said)
	}
	far.skerry("bundle", "load", near.path("1"))
	ready(bare, "a/b:1")
	ready(application, "a/b:1")
	if said := near.skerry("bundle", "create", near.path("2"), "-f", application); strings.Contains(said, "Left out") {
		t.Errorf("the Application:\n%s", said)
	}
	far.skerry("bundle", "load", near.path("2"))
	ready(bare, "everything is here")
	ready(application, "everything is here")
}
