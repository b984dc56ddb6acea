//go:build clients

package clients

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"skerry.dev/skerry/test/line"
)

// TestABundleLoadsIntoDistribution also runs with Debian's version 2, in make load-distribution.
func TestABundleLoadsIntoDistribution(t *testing.T) {
	t.Parallel()
	b := newBox(t)
	near := newOrigin(b)
	dir := home(t)
	far := line.New(t, nil, distributionIn(t, dir), "http://far").Addr
	into := func(prefix string, args ...string) []string {
		return append(args, "--registry", far+"/"+prefix, "--insecure", far)
	}
	create := func(args ...string) {
		b.skerry(append([]string{"bundle", "create", "--insecure", near.Addr}, args...)...)
	}
	place := strings.Replace(near.Addr, ":", "-", 1)

	create("disk", near.ref("team/app@"+near.image.String()))
	load := into("site", "bundle", "load", "disk", "--max-depth", "2")
	repository := far + "/site/" + place + "-team-app"
	if out := b.run(b.program(), load...); !strings.Contains(out, "- "+repository) {
		t.Errorf("no mirror leads to %s:\n%s", repository, out)
	}
	// Distribution takes the variable for one of its settings.
	b.run("env", "-u", "REGISTRY_AUTH_FILE", "registry", "garbage-collect", "--delete-untagged", dir+"/config.yml")
	loaded := repository + "@" + near.image.String()
	b.run("skopeo", "copy", "--all", "--preserve-digests", "--src-tls-verify=false", "docker://"+loaded, "dir:back")
	b.run("cosign", "verify", "--allow-http-registry", "--key", near.key, "--insecure-ignore-tlog",
		"--new-bundle-format=false", loaded)
	b.run("regctl", "registry", "set", far, "--tls", "disabled")
	if note := b.run("regctl", "artifact", "get", "--subject", loaded); note != "about it" {
		t.Errorf("the referrer has %q", note)
	}
	if out := b.run(b.program(), append(load, "-o", "json")...); !strings.Contains(out, `"manifests": 0`) {
		t.Errorf("the second load has changed something:\n%s", out)
	}

	// The layers of an incremental bundle come from another repository.
	b.run(b.program(), into("site", "bundle", "have", "have.json")...)
	create("delta", near.ref("team/app:1"), "--base", "have.json")
	b.run(b.program(), into("site", "bundle", "load", "delta")...)
	if out := b.run(b.program(), into("site", "bundle", "diff", "delta")...); !strings.Contains(out, "\n0 new or") {
		t.Errorf("after the load:\n%s", out)
	}
}

// TestHelmGetsTheChartsOfABundle carries a chart from a directory, from a classic repository and from a registry.
func TestHelmGetsTheChartsOfABundle(t *testing.T) {
	t.Parallel()
	b := newBox(t)
	b.skopeoLogin()
	for _, name := range []string{"local", "local/charts/sub", "classic", "pushed"} {
		base := name[strings.LastIndex(name, "/")+1:]
		b.write(name+"/Chart.yaml", "apiVersion: v2\nname: "+base+"\nversion: 1.2.3+edge\n")
		b.write(name+"/templates/a.yaml", "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: "+base+"}\n")
	}
	b.run("helm", "package", "classic", "pushed", "-d", "www")
	b.run("helm", "repo", "index", "www")
	www := httptest.NewServer(http.FileServer(http.Dir(b.path("www"))))
	defer www.Close()
	b.input(b.Password, "helm", "registry", "login", b.Addr, "-u", b.User, "--password-stdin")
	b.run("helm", "push", "www/pushed-1.2.3+edge.tgz", "oci://"+b.ref("team"))
	b.skerry("bundle", "create", "disk", "--platform", "linux/arm64", "-f", b.write("list.yaml", `
kind: ImageSetConfiguration
apiVersion: mirror.openshift.io/v2alpha1
mirror:
  helm:
    local: [{name: local, path: local}]
    repositories:
    - {name: a, url: "`+www.URL+`", charts: [{name: classic}]}
    - {name: b, url: "oci://`+b.ref("team")+`", charts: [{name: pushed}]}`))
	b.refuse(b.program(), "ready", "-f", "list.yaml", "--missing", "need.yaml", "--data", b.absolute(b.Options.Data))
	b.skerry("bundle", "create", "needed", "-f", "need.yaml")
	b.skerry("bundle", "load", "needed")
	b.skerry("ready", "-f", "list.yaml")
	for chart, want := range map[string]string{
		"charts/local": "sub", "charts/classic": "classic", "team/pushed": "pushed",
	} {
		shown := b.run("helm", "template", "oci://"+b.ref(chart), "--version", "1.2.3+edge")
		if !strings.Contains(shown, "{name: "+want+"}") {
			t.Errorf("%s renders as %s", chart, shown)
		}
	}
}
