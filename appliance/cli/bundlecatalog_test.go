package cli_test

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/opencontainers/go-digest"
	"github.com/rogpeppe/go-internal/testscript"

	"skerry.dev/skerry/appliance/oci/olm"
	"skerry.dev/skerry/appliance/openshift/release/releasetest"
)

// publishCatalog publishes a catalog with the packages a and b. Only a has an operator.
func publishCatalog(t *testing.T, v *releasetest.Vendor, tag string) (catalog, operator releasetest.Image) {
	operator = releasetest.NewImage(t, "amd64", nil, map[string]string{"manifests/csv.yaml": "a"})
	labels := map[string]string{olm.ConfigsLabel: "/configs"}
	catalog = releasetest.NewImage(t, "amd64", labels, map[string]string{"configs/all.json": `
		{"schema":"olm.package","name":"a","defaultChannel":"stable"} {"schema":"olm.package","name":"b"}
		{"schema":"olm.channel","package":"a","name":"stable","entries":[{"name":"a.v1"}]}
		{"schema":"olm.bundle","package":"a","name":"a.v1","image":"` + v.Host + `/a@` + operator.Digest.String() + `"}`})
	v.Add("", operator)
	v.Add(tag, catalog)
	return catalog, operator
}

func TestCatalogsCrossTheGap(t *testing.T) {
	v := releasetest.StartVendor(t)
	catalog, _ := publishCatalog(t, v, "v1")
	operators := func(ts *testscript.TestScript, _ bool, args []string) {
		text := "kind: ImageSetConfiguration\napiVersion: mirror.openshift.io/v2alpha1\nmirror: {operators: [%s]}"
		ts.Check(os.WriteFile(ts.MkAbs("isc.yaml"), fmt.Appendf(nil, text, args[0]), 0o600))
	}
	testscript.Run(t, testscript.Params{
		Dir:  "testdata/catalogs",
		Cmds: map[string]func(*testscript.TestScript, bool, []string){"serving": serving, "operators": operators},
		Setup: func(e *testscript.Env) error {
			e.Setenv("VENDOR", v.Host)
			e.Setenv("DIGEST", catalog.Digest.String())
			return isolateScript(e)
		},
	})
}

func TestABundleWithAFilteredCatalogGoesOnAfterAKill(t *testing.T) {
	v, home := releasetest.StartVendor(t), t.TempDir()
	_, operator := publishCatalog(t, v, "v4.20")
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
	<-ended                  //nolint:errcheck // it was killed
	v.Add("v4.20", operator) // the tag has moved meanwhile
	if got := create(dir); got != whole {
		t.Errorf("the resumed archive is %s, want %s", got, whole)
	}
}
