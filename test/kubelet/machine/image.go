package machine

import (
	"archive/tar"
	"bytes"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/ocitest"
)

// SkerryImage is the name of the image with the program under test. The manifests of packaging use this name.
const SkerryImage = "skerry.dev/skerry:latest"

// An Image is a runnable image with one layer.
type Image struct {
	// Files are the contents by path, without a leading slash. All files are executable.
	Files  map[string][]byte
	Config ocispec.ImageConfig

	dirs []tar.Header
}

// Pause returns an image whose program waits for SIGTERM, and does not run as root. Each call returns an image with
// another layer, so the machine has to download it.
func (m *Machine) Pause() Image {
	return Image{
		Files:  map[string][]byte{"pause": m.pause, "unique": []byte(rand.Text())},
		Config: ocispec.ImageConfig{Entrypoint: []string{"/pause"}, User: "65535"},
	}
}

// Import gives an image to the machine, under a full name such as localhost/app:1.
func (m *Machine) Import(t testing.TB, name string, image Image) {
	t.Helper()
	cmd := m.Command(t.Context(), "ctr --namespace k8s.io images import -")
	cmd.Stdin = bytes.NewReader(image.archive(name))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("import %s: %v\n%s", name, err, out)
	}
}

func compilePause(path string) ([]byte, error) {
	cmd := exec.Command("gcc", "-static", "-s", "-Os", "-o", path, "-x", "c", "-")
	cmd.Stdin = strings.NewReader(`#include <signal.h>
		#include <unistd.h>
		static void end(int signal) { _exit(0); }
		int main(void) { signal(SIGCHLD, SIG_IGN); signal(SIGTERM, end); for (;;) pause(); }`)
	if out, err := cmd.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("compile pause: %w\n%s", err, out)
	}
	return os.ReadFile(path)
}

// skerryImage returns the image of packaging/build, without the public root CAs. Its variables also raise the limits
// for the disk, because the volumes share a disk that may be nearly full.
func skerryImage(program []byte) Image {
	const user, data = 65532, "/var/lib/skerry"
	return Image{
		Files: map[string][]byte{
			"usr/bin/skerry": program,
			"etc/passwd":     fmt.Appendf(nil, "root:x:0:0:::\nskerry:x:%d:%[1]d:Skerry:%s:/sbin/nologin\n", user, data),
			"etc/group":      fmt.Appendf(nil, "root:x:0:\nskerry:x:%d:\n", user),
		},
		dirs: []tar.Header{{Name: "tmp/", Mode: 0o1777}, {Name: data[1:] + "/", Mode: 0o700, Uid: user, Gid: user}},
		Config: ocispec.ImageConfig{
			User: fmt.Sprintf("%d:%[1]d", user), Entrypoint: []string{"/usr/bin/skerry"}, Cmd: []string{"serve"},
			Volumes: map[string]struct{}{data: {}}, WorkingDir: "/", StopSignal: "SIGTERM",
			Env: []string{
				"PATH=/usr/bin", "SKERRY_DATA=" + data,
				"SKERRY_DISK_SOFT=100", "SKERRY_DISK_HIGH=100", "SKERRY_DISK_CRITICAL=100",
			},
		},
	}
}

// build returns the manifest and the blobs of the image. The layer is not compressed, which saves CPU.
func (i Image) build() ocitest.Image {
	layer := ocitest.NewBlob(ocispec.MediaTypeImageLayer, pack(i.dirs, i.Files))
	config, _ := json.Marshal(ocispec.Image{ // this type always encodes
		OS: "linux", Architecture: runtime.GOARCH, Config: i.Config,
		RootFS: ocispec.RootFS{Type: "layers", DiffIDs: []digest.Digest{layer.Digest}},
	})
	return ocitest.New(ocitest.Config(config), layer)
}

// archive returns the image as an OCI archive for ctr.
func (i Image) archive(name string) []byte {
	image := i.build()
	image.Annotations = map[string]string{"io.containerd.image.name": name}
	index := ocitest.Index(image).Payload
	files := map[string][]byte{"oci-layout": []byte(`{"imageLayoutVersion": "1.0.0"}`), "index.json": index}
	for d, blob := range image.Contents() {
		files["blobs/sha256/"+d.Encoded()] = blob
	}
	return pack(nil, files)
}

// pack returns a tar archive. Writes of valid headers to a buffer never fail.
func pack(dirs []tar.Header, files map[string][]byte) []byte {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, dir := range dirs {
		dir.Typeflag = tar.TypeDir
		_ = w.WriteHeader(&dir)
	}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		_ = w.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: int64(len(files[name]))})
		_, _ = w.Write(files[name])
	}
	_ = w.Close()
	return b.Bytes()
}
