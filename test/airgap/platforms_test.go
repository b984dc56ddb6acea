package airgap_test

import (
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/oci/ocitest"
)

// exits runs a command on the registry's node, and checks its exit code.
func (s *site) exits(want int, args ...string) string {
	s.t.Helper()
	out, code := s.Run(append(args, "--data", s.Options.Data)...)
	if code != want {
		s.t.Errorf("skerry %q has the exit code %d, want %d:\n%s", args, code, want, out)
	}
	return out
}

func TestReadyDemandsTheVariantThatMachinesPull(t *testing.T) {
	s, disk := newSite(t), filepath.Join(t.TempDir(), "disk")
	ocitest.NewIndexFor("app", "amd64 arm64 arm/v6").Push(t, s.Target(), "team/app", "1")
	const arm64, armv7, absent = "--platform=linux/arm64", "--platform=linux/arm/v7", "--platform=linux/s390x"
	list := s.file("/far/team/app:1\n")

	s.run("bundle", "create", disk+"1", "team/app:1", arm64)
	s.run("bundle", "load", disk+"1", "--to", "far")
	s.wantText(s.exits(3, "ready", "--file", list, arm64, armv7), "linux/arm/v6")

	s.wantText(s.exits(0, "bundle", "create", disk+"2", "team/app:1", armv7, absent), "has no image for linux/s390x")
	s.run("bundle", "load", disk+"2", "--to", "far")
	s.wantText(s.exits(0, "ready", "--file", list, arm64, armv7, absent), "no build for linux/s390x in 1 of the images")
}

func TestThePlatformOfALeftOutImageStaysInItsLine(t *testing.T) {
	s, disk := newSite(t), filepath.Join(t.TempDir(), "disk")
	ocitest.NewIndexFor("good", "amd64").Push(t, s.Target(), "team/good", "1")
	ocitest.Index(ocitest.NewImage("odd").On("arm\nForged")).Push(t, s.Target(), "team/odd", "1")
	const amd64 = "--platform=linux/amd64"

	created := s.exits(3, "bundle", "create", disk, "team/good:1", "team/odd:1", amd64)

	for _, out := range []string{
		created, s.exits(3, "ready", "--file", s.file("/team/odd:1\n"), amd64),
		s.exits(1, "show", "team/odd:1", amd64), s.run("show", "team/odd:1"), s.run("ls", "team/odd"),
	} {
		if !strings.Contains(out, `\nForged`) || strings.Contains(out, "\nForged") {
			t.Errorf("the platform is not escaped:\n%s", out)
		}
	}
}
