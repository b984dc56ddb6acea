//go:build clients

package clients

import (
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"skerry.dev/skerry/test/kubelet/machine"
)

// TestHelmKeepsChartsInTheRegistry packages a chart, pushes it, and gets the
// same archive back.
func TestHelmKeepsChartsInTheRegistry(t *testing.T) {
	t.Parallel()
	b := newBox(t)
	b.write("app/Chart.yaml", "apiVersion: v2\nname: app\nversion: 1.2.3+edge\nappVersion: \"4\"\n")
	b.write("app/values.yaml", "greeting: hello\n")
	b.write("app/templates/greeting.yaml",
		"apiVersion: v1\nkind: ConfigMap\nmetadata: {name: greeting}\ndata: {text: \"{{ .Values.greeting }}\"}\n")
	b.run("helm", "package", b.path("app"), "-d", b.path("packed"))

	ca := []string{"--ca-file", b.CA}
	b.input(b.Password, "helm", append(ca, "registry", "login", b.Addr, "-u", b.User, "--password-stdin")...)
	b.run("helm", append(ca, "push", b.path("packed/app-1.2.3+edge.tgz"), "oci://"+b.ref("charts"))...)
	b.mkdir("back")
	b.run("helm", append(ca, "pull", "oci://"+b.ref("charts/app"), "--version", "1.2.3+edge", "-d", b.path("back"))...)
	if b.read(b.path("packed/app-1.2.3+edge.tgz")) != b.read(b.path("back/app-1.2.3+edge.tgz")) {
		t.Error("another archive came back")
	}
	shown := b.run("helm", append(ca, "template", "oci://"+b.ref("charts/app"), "--version", "1.2.3+edge")...)
	if !strings.Contains(shown, `text: "hello"`) {
		t.Errorf("the chart in the registry renders as %s", shown)
	}

	// The commands that the console shows bring the same archive, also for a tag that is no version.
	b.skerry("copy", "charts/app:1.2.3+edge", "charts/app:stable")
	for _, tag := range []string{"1.2.3_edge", "stable"} {
		command := regexp.MustCompile(`helm pull [^<\n]+`).FindString(b.page("/console/images/charts/app:" + tag))
		dir := b.mkdir(tag)
		b.run("sh", "-c", html.UnescapeString(command)+" -d "+dir+" && cmp packed/*.tgz "+dir+"/*.tgz")
	}
}

func TestTheManualsClassicHelmRepositoryWorks(t *testing.T) {
	t.Parallel()
	b := newBox(t)
	b.env = append(b.env,
		"PATH="+filepath.Dir(b.program())+":"+os.Getenv("PATH"), "SKERRY_DATA="+b.absolute(b.Options.Data))
	b.write("ca.crt", b.read(b.CA))
	b.write("shop/Chart.yaml", "apiVersion: v2\nname: shop\nversion: 0.1.0\n")
	publish := machine.Manual(t, "files.md", "helm repo index")
	use := strings.NewReplacer("skerry.example:5000", b.Addr, "--username ann", "--password-stdin --username "+b.User).
		Replace(machine.Manual(t, "files.md", "helm repo add"))

	b.run("helm", "package", "shop", "-d", "charts")
	b.run("sh", "-ec", publish)
	b.input(b.Password, "sh", "-ec", use)
	b.run("cmp", "shop-0.1.0.tgz", "charts/shop-0.1.0.tgz")

	b.run("helm", "package", "shop", "-d", "charts", "--version", "0.2.0+edge")
	b.run("sh", "-ec", publish)
	b.run("helm", "repo", "update")
	b.run("helm", "pull", "team/shop")
	b.run("cmp", "shop-0.2.0+edge.tgz", "charts/shop-0.2.0+edge.tgz")
	b.run("helm", "pull", "team/shop", "--version", "0.1.0")
}

// page signs in to the console, and returns a page.
func (b *box) page(path string) string {
	b.t.Helper()
	client := *b.Client()
	client.Jar, _ = cookiejar.New(nil) // it has no error
	client.CheckRedirect = nil
	form := url.Values{"name": {b.User}, "password": {b.Password}, "to": {path}}
	q, err := http.NewRequestWithContext(b.t.Context(), http.MethodPost, "https://"+b.Addr+"/console/signin",
		strings.NewReader(form.Encode()))
	if err != nil {
		b.t.Fatal(err)
	}
	q.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	q.Header.Set("Origin", "https://"+b.Addr)
	r, err := client.Do(q)
	if err != nil {
		b.t.Fatal(err)
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil || r.StatusCode != http.StatusOK {
		b.t.Fatalf("%s: status %d, %v", path, r.StatusCode, err)
	}
	return string(text)
}
