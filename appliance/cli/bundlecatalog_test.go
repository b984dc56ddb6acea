package cli_test

import (
	"net/http"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/openshift/release/releasetest"
)

func TestABundleWithAFilteredCatalogGoesOnAfterAKill(t *testing.T) {
	v, home := releasetest.StartVendor(t), t.TempDir()
	operator := releasetest.NewImage(t, "amd64", nil, map[string]string{"manifests/csv.yaml": "a"})
	catalog := releasetest.NewImage(t, "amd64", nil, map[string]string{"configs/all.json": `
		{"schema":"olm.package","name":"a","defaultChannel":"stable"} {"schema":"olm.package","name":"b"}
		{"schema":"olm.channel","package":"a","name":"stable","entries":[{"name":"a.v1"}]}
		{"schema":"olm.bundle","package":"a","name":"a.v1","image":"` + v.Host + `/a@` + operator.Digest.String() + `"}`})
	v.Add("", operator)
	v.Add("v4.20", catalog)
	command := func(dir string) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), "skerry", "bundle", "create", dir, "-f", "-", "--insecure", v.Host)
		cmd.Env = []string{"HOME=" + home, "SKERRY_DATA=" + home}
		cmd.Stdin = strings.NewReader("kind: ImageSetConfiguration\napiVersion: mirror.openshift.io/v2alpha1\nmirror:\n" +
			"  operators: [{catalog: '" + v.Host + "/index:v4.20', packages: [{name: a}]}]")
		return cmd
	}
	create := func(dir string, says ...string) digest.Digest {
		t.Helper()
		out, err := command(dir).CombinedOutput()
		for _, want := range append(says, "/index:v4.20, filtered: 1 of 2 packages") {
			if err != nil || !strings.Contains(string(out), want) {
				t.Fatalf("%v, want %q:\n%s", err, want, out)
			}
		}
		archive, err := os.ReadFile(filepath.Join(dir, "part-0001.tar"))
		if err != nil {
			t.Fatal(err)
		}
		return digest.FromBytes(archive)
	}
	whole := create(t.TempDir(), "/index:v4.20: the vendor's signature")

	dir, layer, asked := t.TempDir(), digest.FromBytes(operator.Blobs[1]).String(), make(chan struct{})
	var once atomic.Bool
	v.Before(func(_ http.ResponseWriter, r *http.Request) bool {
		if path.Base(r.URL.Path) != layer || once.Swap(true) {
			return false
		}
		close(asked)
		<-r.Context().Done()
		return true
	})
	cmd := command(dir)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	select {
	case err := <-ended:
		t.Fatalf("the command has ended before the layer: %v", err)
	case <-asked:
	}
	if err := cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	<-ended
	v.Add("v4.20", operator) // the tag has moved meanwhile
	if got := create(dir); got != whole {
		t.Errorf("the resumed archive is %s, want %s", got, whole)
	}
}
