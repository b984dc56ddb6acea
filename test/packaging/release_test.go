//go:build packaging

package packaging

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"skerry.dev/skerry/test/skerry"
)

// released is the file of the new release whose name ends with suffix.
func released(t *testing.T, suffix string) string {
	t.Helper()
	return made(t, "new", "skerry_"+newVersion+"_"+suffix)
}

func TestThePlainBinaryRuns(t *testing.T) {
	t.Parallel()
	if out := command(t, released(t, "linux_"+runtime.GOARCH), "version"); !strings.Contains(out, newVersion) {
		t.Errorf("skerry version says:\n%s", out)
	}
}

func TestTheArchiveHasTheImageOfTheLayout(t *testing.T) {
	t.Parallel()
	archive := "oci-archive:" + released(t, "image.tar")
	command(t, "skopeo", "--insecure-policy", "copy", "-q", "--all", archive, "oci:"+t.TempDir()) // verifies each blob
	got := command(t, "skopeo", "inspect", "--raw", archive)
	if want := command(t, "skopeo", "inspect", "--raw", "oci:"+made(t, "new", "image")); got != want {
		t.Errorf("the archive has\n%s\nwant\n%s", got, want)
	}
}

func TestThePackedChartMakesTheSameObjects(t *testing.T) {
	t.Parallel()
	render := func(chart string) string {
		out, err := exec.CommandContext(t.Context(), "helm", "template", "skerry", chart, "--include-crds").Output()
		if err != nil {
			t.Fatalf("helm template %s: %v", chart, err)
		}
		return string(out)
	}
	got, want := render(released(t, "chart.tgz")), render(filepath.Join(skerry.ModuleRoot(t), "packaging", "helm"))
	if got != want || !strings.Contains(got, "kind: StatefulSet") {
		t.Errorf("the packed chart makes\n%s\nwant\n%s", got, want)
	}
}

func TestOnlyAReleaseWithAKeyIsSigned(t *testing.T) {
	t.Parallel()
	if _, err := os.Stat(made(t, "new", "SHA256SUMS.sig")); err == nil {
		t.Error("there is a signature without a key")
	}
	public := filepath.Join(t.TempDir(), "public.pem")
	command(t, "openssl", "pkey", "-in", made(t, "key.pem"), "-pubout", "-out", public)
	command(t, "openssl", "dgst", "-sha256", "-verify", public,
		"-signature", made(t, "again", "SHA256SUMS.sig"), made(t, "again", "SHA256SUMS"))
}

// The tests of packaging/build check the image.
func TestPackagesAndTheReleaseHaveTheLicenses(t *testing.T) {
	t.Parallel()
	const name = "THIRD_PARTY_LICENSES"
	want := command(t, released(t, "linux_"+runtime.GOARCH), "licenses")
	for _, path := range []string{released(t, name), filepath.Join(unpacked(t), "usr/share/doc/skerry", name)} {
		if got, err := os.ReadFile(path); err != nil || string(got) != want {
			t.Errorf("%s differs from the output of skerry licenses: %v", path, err)
		}
	}
	files := command(t, "rpm", "-qp", "--licensefiles", released(t, runtime.GOARCH+".rpm"))
	if !strings.Contains(files, "/usr/share/licenses/skerry/"+name) {
		t.Errorf("the license files of the rpm are:\n%s", files)
	}
}

func TestPackagesNameOnlyAGivenPublisher(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ dir, version, want string }{
		{"new", newVersion, "Ann Lee <ann@example.org>,https://example.org/skerry"},
		{"old", oldVersion, "Unknown packager <packager@skerry.invalid>,"},
	} {
		deb := command(t, "dpkg-deb", "--show", "--showformat=${Maintainer},${Homepage}",
			pack(t, c.dir, c.version, runtime.GOARCH, "deb"))
		rpm := command(t, "rpm", "-qp", "--queryformat=%{PACKAGER},%|URL?{%{URL}}|",
			pack(t, c.dir, c.version, runtime.GOARCH, "rpm"))
		if deb != c.want || rpm != c.want {
			t.Errorf("%s: the deb names %q and the rpm %q, want %q", c.dir, deb, rpm, c.want)
		}
	}
}
