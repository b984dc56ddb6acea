package cli_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/airgap/imageset"
	"skerry.dev/skerry/appliance/openshift/release/releasetest"
)

func TestABundleOfReleasesGoesOnAfterAKill(t *testing.T) {
	v, home, dir := releasetest.StartVendor(t), t.TempDir(), t.TempDir()
	unsigned := v.Publish(t, releasetest.Spec{Version: "4.20.1"})
	last := v.Publish(t, releasetest.Spec{Version: "4.20.3", Previous: []string{"4.20.1"}})
	v.Set(releasetest.SignaturePath(unsigned.Digest, 1), nil)
	create := func(args ...string) (*exec.Cmd, *strings.Builder) {
		cmd := exec.CommandContext(t.Context(), "skerry", append([]string{
			"bundle", "create", "-f", "-", "--graph", v.URL + "/graph", "--insecure", v.Host,
		}, args...)...)
		cmd.Env = []string{"HOME=" + home, "SKERRY_DATA=" + home, "OCP_SIGNATURE_URL=" + v.URL + "/signatures"}
		cmd.Stdin = strings.NewReader("kind: ImageSetConfiguration\napiVersion: mirror.openshift.io/v2alpha1\nmirror:\n" +
			"  platform: {graph: true, channels: [{name: stable-4.20, shortestPath: true, minVersion: 4.20.1}]}")
		stdout := new(strings.Builder)
		cmd.Stdout, cmd.Stderr = stdout, t.Output()
		return cmd, stdout
	}

	first, stdout := create(dir)
	reached := make(chan struct{}, 1)
	v.Before(func(_ http.ResponseWriter, r *http.Request) bool {
		if strings.HasSuffix(r.URL.Path, digest.FromBytes(last.Components[2].Blobs[1]).String()) {
			reached <- struct{}{}
			<-r.Context().Done()
		}
		return false
	})
	if err := first.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- first.Wait() }() // ends with the command
	select {
	case <-reached:
		_, _ = first.Process.Kill(), <-ended
	case err := <-ended:
		t.Fatalf("the command ended before its last layer: %v", err)
	}
	if !strings.Contains(stdout.String(), "the bundle with 2 releases will have ") {
		t.Errorf("before the layers, the command printed:\n%s", stdout)
	}

	v.Before(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path != "/v2/" && !strings.Contains(r.URL.Path, "/blobs/") {
			t.Errorf("the second run asks for %s again", r.URL.Path)
		}
		return false
	})
	second, stdout := create("-o", "json", dir)
	var got struct {
		imageset.Releases
		Lacking []string
	}
	if err := second.Run(); second.ProcessState.ExitCode() != 3 || json.Unmarshal([]byte(stdout.String()), &got) != nil {
		t.Fatalf("%v, want exit code 3 and JSON:\n%s", err, stdout)
	}
	want := fmt.Sprintf("[{stable-4.20 amd64 [4.20.1 4.20.3] true []}] [{%s true}]", v.Key.Fingerprint)
	if fmt.Sprint(got.Selected, got.Keys) != want || len(got.Lacking) != 1 ||
		!strings.Contains(got.Lacking[0], "GPG signature of "+v.Host+"/ocp-release:4.20.1-x86_64") {
		t.Errorf("got %+v, want %s and one release without a signature", got, want)
	}
	if object, err := os.ReadFile(filepath.Join(dir, got.UpdateGraph)); !strings.Contains(string(object), got.GraphData) {
		t.Errorf("%q: %v\n%s", got.UpdateGraph, err, object)
	}
	if got, want := bundled(t, dir), "[4.20.1-x86_64][4.20.3-x86_64][][][][][][][][latest]"; got != want {
		t.Errorf("tags of the images: %s, want %s", got, want)
	}
	if out, err := exec.CommandContext(t.Context(), "skerry", "bundle", "verify", dir).CombinedOutput(); err != nil {
		t.Errorf("verify: %v\n%s", err, out)
	}
}

func TestTheKeyOfReleasesComesFromAFile(t *testing.T) {
	v, home := releasetest.StartVendor(t), t.TempDir()
	v.Publish(t, releasetest.Spec{Version: "4.20.3"})
	for _, c := range []struct {
		key, store string
		code       int
		says       string
	}{
		{v.Key.Public, v.URL + "/signatures", 0, v.Key.Fingerprint + ", from --release-key"},
		{releasetest.NewKey(t).Public, v.URL + "/signatures", 3, "it was made with another key"},
		{"ssh-rsa AAAA", v.URL, 1, "it is not a public GPG key"},
		{v.Key.Public + "-----BEGIN PGP PRIVATE KEY BLOCK-----", v.URL, 1, "it has a private key"},
		{v.Key.Public, v.Host, 2, "expected a URL"},
	} {
		write(t, filepath.Join(home, "key.asc"), c.key)
		cmd := exec.CommandContext(t.Context(), "skerry", "bundle", "create", t.TempDir(), "-f", "-", "--insecure", v.Host,
			"--signatures", c.store, "--release-key", filepath.Join(home, "key.asc"))
		cmd.Env = []string{"HOME=" + home, "SKERRY_DATA=" + home}
		cmd.Stdin = strings.NewReader("kind: ImageSetConfiguration\napiVersion: mirror.openshift.io/v2alpha1\n" +
			"mirror: {platform: {release: '" + v.Host + "/ocp-release:4.20.3-x86_64'}}")
		if out, err := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != c.code || !strings.Contains(string(out), c.says) {
			t.Errorf("%v, want exit code %d and %q:\n%s", err, c.code, c.says, out)
		}
	}
}
