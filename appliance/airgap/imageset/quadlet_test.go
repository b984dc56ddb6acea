package imageset_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

const containerImage = "[Container]\nImage="

// enterUnits changes into a directory with Quadlet files and drop-ins.
func enterUnits(t *testing.T) {
	t.Helper()
	files := fstest.MapFS{}
	for name, text := range map[string]string{
		"base.image":              "[Image]\nImage=r.test/base",
		"loop.image":              "[Image]\nImage=loop.image",
		"own.build":               "[Build]\nImageTag=localhost/own",
		"data.volume":             "[Volume]\nDriver=image\nImage=base.image",
		"all.pod":                 "[Pod]\nVolume=data.volume:/a",
		"empty.volume":            "[Volume]",
		"artifact.d/1.conf":       "[Artifact]\nArtifact=r.test/kind",
		"x-.container.d/2.conf":   containerImage + "r.test/prefix",
		"x-a.container.d/1.conf":  containerImage + "r.test/earlier",
		"x-a.container.d/3.old":   containerImage + "r.test/ignored",
		"x-b@.container.d/2.conf": containerImage + "r.test/template",
		"bad.container.d/1.conf":  "Image=r.test/a",
	} {
		files[name] = &fstest.MapFile{Data: []byte(text)}
	}
	t.Chdir(t.TempDir())
	if err := os.CopyFS(".", files); err != nil {
		t.Fatal(err)
	}
}

// describeUnit returns the images, problems, notes and mark of a file, or its error.
func describeUnit(t *testing.T, name, text string) string {
	t.Helper()
	file, err := newReader().ParseFile(name, []byte(text))
	if err != nil {
		return "error: " + err.Error()
	}
	needs, err := file.Needs(t.Context(), nil, nil)
	if err != nil {
		return "error: " + err.Error()
	}

	var images []string
	for _, image := range needs.Images {
		images = append(images, image.Name)
	}
	mark, _ := file.Mark([]byte(text))
	return fmt.Sprintf("%v unknown%v notes%v %s", images, needs.Problems, needs.Notes, mark)
}

func TestAQuadletFileGivesItsImages(t *testing.T) {
	enterUnits(t)
	const a = containerImage + "r.test/a\n"
	for _, c := range []struct{ name, text, want string }{
		{"a.container", "; one\n[Unit]\n" + a + "#Image=b\nEnvironment=P=hunter2\n[X-Own]\nImage=c", "r.test/a"},
		{"a.container", a + ` Image = "docker://r.test/b:1" `, "r.test/b:1"},
		{"a.container", containerImage + "\\\n# why\n  r.test/a\nExec=run \\\n Image=b \\\n", "r.test/a"},
		{"a.container", containerImage + "localhost:5000/a", "localhost:5000/a"},
		{"a.container", containerImage + "base.image", "r.test/base"},
		{"a.container", a + "Volume=data.volume:/a\nVolume=empty.volume:/b\nVolume=%h/c.image:/c", "r.test/a r.test/base"},
		{"a.container", a + "Volume=data.volume:/a\nVolume=", "r.test/a"},
		{"a.container", a + "Mount=type=image,src=r.test/b,dst=/b\nMount=type=bind,src=/c", "r.test/a r.test/b"},
		{"a.container", a + "Mount=type=volume,source=data.volume\nMount=type=tmpfs", "r.test/a r.test/base"},
		{"a.container", a + "Pod=all.pod", "r.test/a r.test/base"},
		{"a.image", "[Image]\nImage=r.test/a\nAllTags=yes", "r.test/a:*"},
		{"a.volume", "[Volume]\nDriver=image\nImage=r.test/a", "r.test/a"},
		{"a.artifact", "[Artifact]", "r.test/kind"},
		{"x-a.container", a, "r.test/prefix"},
		{"x-b@1.container", a, "r.test/template"},
		{"-", a + containerImage + "r.test/b", "r.test/a r.test/b"},
		{"list.image", "r.test/a\nr.test/b", "r.test/a r.test/b"},
	} {
		for _, text := range []string{c.text, "\ufeff" + strings.ReplaceAll(c.text, "\n", "\r\n")} {
			got := describeUnit(t, c.name, text)
			if !strings.HasPrefix(got, "["+c.want+"] unknown[] notes[]") || strings.Contains(got, "hunter2") {
				t.Errorf("%s with %q: got %s, want only %s", c.name, text, got, c.want)
			}
		}
	}
}

func TestAQuadletFileOmitsNoImageInSilence(t *testing.T) {
	enterUnits(t)
	const unknown = "[] unknown[a."
	for _, c := range []struct{ name, text, start, reason string }{
		{"a.container", containerImage + "r.test/a:%i", unknown, "specifier"},
		{"a.container", containerImage + "${REGISTRY}/a", unknown, "variable"},
		{"a.container", containerImage + "oci-archive:a.tar", unknown, "no registry"},
		{"a.container", containerImage + "localhost/a", unknown, "no registry"},
		{"a.container", containerImage + "0123456789ab", unknown, "no registry"},
		{"a.container", containerImage + "gone.image", unknown, "unit is missing"},
		{"a.container", containerImage + "own.build", "[] unknown[own.build", "builds"},
		{"a.kube", "[Kube]\nYaml=pod.yaml", unknown, "Yaml="},
		{"a.container", containerImage + "nginx", "[docker.io/library/nginx] unknown[]", "aliases"},
		{"a.container", containerImage + "r.test/a\nVolume=gone.volume:/a", "[r.test/a] unknown[]", "gone.volume"},
		{"a.container", "[Container]\nRootfs=/srv", "error", "Rootfs="},
		{"a.container", containerImage + "loop.image", "error", "no images"},
		{"a.container", containerImage + "r.test/a # why", "error", "its own line"},
		{"a.container", containerImage + "https://ann:hunter2@r.test/a", "error", "name of one image"},
		{"a.container", containerImage + "r.test/a\nImage=", "error", "set Image="},
		{"a.container", "[container]\nImage=r.test/a", "error", "set Image="},
		{"a.container", "Image=r.test/a", "error", "line 1: expected a section"},
		{"a.container", "[Container]\n\nhunter2", "error", "line 3"},
		{"bad.container", containerImage + "r.test/a", "error", "1.conf: line 1"},
	} {
		got := describeUnit(t, c.name, c.text)
		if !strings.HasPrefix(got, c.start) || !strings.Contains(got, c.reason) || strings.Contains(got, "hunter2") {
			t.Errorf("%s with %q: got %s, want %s with %q", c.name, c.text, got, c.start, c.reason)
		}
	}
}
