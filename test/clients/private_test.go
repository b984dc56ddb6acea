//go:build clients

package clients

import (
	"fmt"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/skerry"
)

// TestContainerdLogsInForAPrivateImage uses a public cache with an account, by its name and as a mirror. containerd
// sends its login only after a challenge.
func TestContainerdLogsInForAPrivateImage(t *testing.T) {
	t.Parallel()
	b, far := newBox(t), skerry.Start(t, skerry.Options{Plain: true})
	for _, repo := range []string{"library/debian", "secret/named", "secret/mirrored"} {
		if err := far.Push(repo, "1", ocitest.Tar(t, ocitest.Text("name", repo))); err != nil {
			t.Fatal(err)
		}
	}
	everybody := []string{"role", "grant", "system:image-puller", "--group", "system:unauthenticated", "--on"}
	far.Must(append(everybody, "library", "--data", far.Options.Data)...)
	b.skerry("upstream", "create", "far", "--registry", far.Addr, "--plain-http",
		"--upstream-username", far.User, "--upstream-password-file", b.write("password", far.Password))
	b.skerry(append(everybody, "far")...)
	own := strings.TrimSpace(b.skerry("token", "create", "own", "--role", "system:image-puller", "--on", "far"))
	other := strings.TrimSpace(b.skerry("token", "create", "other"))

	for _, host := range []string{b.Addr, far.Addr} {
		b.write("certs.d/"+host+"/hosts.toml", fmt.Sprintf(
			"server = %[1]q\n[host.%[1]q]\ncapabilities = [\"pull\", \"resolve\"]\nca = %q\n", b.URL, b.CA))
	}
	socket := b.containerdWith("ctr", "disabled_plugins = [\"io.containerd.grpc.v1.cri\"]\n", "")
	wantFetch := func(succeeds bool, args ...string) {
		t.Helper()
		fetch := []string{"--address", socket, "content", "fetch", "--all-platforms", "--hosts-dir", b.path("certs.d")}
		name, all := asRoot("ctr", append(fetch, args...)...)
		if _, stderr, err := b.try("", name, all...); (err == nil) != succeeds {
			t.Errorf("fetch %s: %v\n%s", args[len(args)-1], err, stderr)
		}
	}

	wantFetch(true, far.Addr+"/library/debian:1")
	for _, image := range []string{b.ref("far/secret/named:1"), far.Addr + "/secret/mirrored:1"} {
		for range 2 { // the second time, the image is cached
			wantFetch(false, image)
			wantFetch(false, "--user", "other:"+other, image)
			wantFetch(true, "--user", "own:"+own, image)
		}
	}

	denied := b.skerry("activity", "--kind", "denied", "-o", "json")
	if !strings.Contains(denied, "system:anonymous") || !strings.Contains(denied, "spec.sharePrivate") {
		t.Errorf("the activities lack the reason:\n%s", denied)
	}
}
