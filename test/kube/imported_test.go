//go:build kube

package kube

import (
	"encoding/base64"
	"fmt"
	"path/filepath"
	"testing"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/skerry"
)

// imported: the image lies in a registry that wants to know who asks, and then is gone.
func (s *streamSite) imported(t *testing.T, _, two string) {
	far := skerry.Start(t, skerry.Options{})
	put := func(layout string) {
		t.Helper()
		s.command("skopeo", "copy", "--all", "--insecure-policy", "--dest-tls-verify=false",
			"--dest-creds", far.User+":"+far.Password, "oci:"+layout, "docker://"+far.Addr+"/up/app:1")
	}
	put(listLayout(t))
	s.plane.Kubectl("create", "namespace", "imports")
	login := base64.StdEncoding.EncodeToString([]byte(far.User + ":" + far.Password))
	s.plane.Apply(fmt.Sprintf(`{"apiVersion": "v1", "kind": "Secret", "metadata": {"namespace": "imports", "name": "up"},
		"type": "kubernetes.io/dockerconfigjson", "data": {".dockerconfigjson": %q}}`,
		base64.StdEncoding.EncodeToString(fmt.Appendf(nil, `{"auths": {%q: {"auth": %q}}}`, far.Addr, login))))
	s.plane.Apply(fmt.Sprintf(`{"apiVersion": "image.openshift.io/v1", "kind": "ImageStream",
		"metadata": {"namespace": "imports", "name": "app"}, "spec": {"tags": [{"name": "live",
			"from": {"kind": "DockerImage", "name": "%s/up/app:1"}, "importPolicy": {"insecure": true}}]}}`, far.Addr))
	importIt := func() { // leaves the same event in the stream as OpenShift's importer
		t.Helper()
		digest := hash(s.command("skopeo", "inspect", "--raw", "--tls-verify=false",
			"--creds", far.User+":"+far.Password, "docker://"+far.Addr+"/up/app:1"))
		file := filepath.Join(t.TempDir(), "mapping.json")
		write(t, file, fmt.Sprintf(`{"apiVersion": "image.openshift.io/v1", "kind": "ImageStreamMapping",
			"metadata": {"name": "app"}, "tag": "live",
			"image": {"metadata": {"name": %q}, "dockerImageReference": "%s/up/app@%[1]s"}}`, digest, far.Addr), 0o600)
		s.plane.Kubectl("create", "--filename", file,
			"--raw", "/apis/image.openshift.io/v1/namespaces/imports/imagestreammappings")
	}
	importIt()
	want := s.history("imports", "app", "live")
	if len(want) != 1 {
		t.Fatalf("it was not imported: %s", want)
	}
	pull := func() (string, error) {
		return s.run("skopeo", "copy", "--insecure-policy", "--src-creds", s.User+":"+s.Password, "--src-cert-dir", s.certs,
			"docker://"+s.Addr+"/imports/app:live", "oci:"+t.TempDir())
	}
	if out, err := pull(); err != nil { // at once, whoever has seen the stream by now
		t.Fatalf("%v\n%s", err, out)
	}
	if got := s.digest("imports/app", "live"); got != want[0] {
		t.Errorf("the tag names %s, want %s", got, want[0])
	}
	put(two)
	importIt()
	now := s.history("imports", "app", "live")
	s.becomes(t, "the tag follows before anybody pulls it", func() bool {
		return s.digest("imports/app", "live") == now[0] && now[0] != want[0]
	})
	if out, err := pull(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	far.Kill()
	if s.digest("imports/app", want[0]) != want[0] {
		t.Error("what the stream's history names is gone")
	}
	if out, err := pull(); err != nil {
		t.Errorf("without the other registry: %v\n%s", err, out)
	}
}

// listLayout is the smallest list of images, of one.
func listLayout(t *testing.T) (dir string) {
	t.Helper()
	return ocitest.Index(namedImage("app").On("amd64")).WriteLayout(t, t.TempDir(), "")
}
