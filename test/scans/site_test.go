//go:build scans

package scans

import (
	"bytes"
	"encoding/json"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/appliance/scans/scantest"
	"skerry.dev/skerry/test/skerry"
)

type files = []ocitest.File

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// A site has a registry, and Trivy beside it.
type site struct {
	*skerry.Server
	t     testing.TB
	cache string // Trivy's
}

func newSite(t testing.TB) *site {
	s := &site{Server: skerry.Start(t, skerry.Options{Plain: true, Ready: 20 * time.Minute}), t: t, cache: t.TempDir()}
	s.Options.Env = append(s.Options.Env, "SKERRY_DATA="+s.Options.Data)
	// Trivy reads no jar without a Java database, so it gets an empty one.
	s.write("java-db", scantest.Metadata(1, time.Now()))
	check(t, exec.CommandContext(t.Context(), "sqlite3", filepath.Join(s.cache, "java-db", "trivy-java.db"),
		"CREATE TABLE artifacts(id, group_id, artifact_id)",
		"CREATE TABLE indices(artifact_id, version, sha1, archive_type)").Run())
	s.write("db", scantest.Metadata(2, time.Now()))
	s.store(scantest.Advisories()...)
	return s
}

func (s *site) write(dir string, f ocitest.File) {
	check(s.t, os.MkdirAll(filepath.Join(s.cache, dir), 0o700))
	check(s.t, os.WriteFile(filepath.Join(s.cache, dir, f.Name), []byte(f.Content), 0o600))
}

func (s *site) databaseFile() string { return filepath.Join(s.cache, "db", scan.DatabaseFile) }

// store adds rows to Trivy's database.
func (s *site) store(rows ...scantest.Row) { scantest.Store(s.t, s.databaseFile(), rows...) }

// packDatabase returns the layer of Trivy's database.
func (s *site) packDatabase() []byte {
	layer, err := exec.CommandContext(s.t.Context(), "tar", "-c", "-I", "gzip -1", "-C", filepath.Join(s.cache, "db"),
		scan.DatabaseFile, "metadata.json").Output()
	check(s.t, err)
	return layer
}

func (s *site) pushDatabase(layer []byte) {
	config := s.blob("db", ocispec.MediaTypeEmptyJSON, []byte("{}"))
	s.manifest("db", "2", config, s.blob("db", scan.DatabaseType, layer))
}

func (s *site) send(method, path, mediaType string, body []byte) []byte {
	status, _, answer := s.Do(method, path, http.Header{"Content-Type": {mediaType}}, bytes.NewReader(body))
	if status >= 300 {
		s.t.Fatalf("%s %s: %d %s", method, path, status, answer)
	}
	return answer
}

func (s *site) blob(repo, mediaType string, content []byte) ocispec.Descriptor {
	d := ocispec.Descriptor{MediaType: mediaType, Digest: digest.FromBytes(content), Size: int64(len(content))}
	s.send(http.MethodPost, "/v2/"+repo+"/blobs/uploads/?digest="+d.Digest.String(), "application/octet-stream", content)
	return d
}

func (s *site) manifest(repo, tag string, config ocispec.Descriptor, layers ...ocispec.Descriptor) {
	m := ocispec.Manifest{
		MediaType: ocispec.MediaTypeImageManifest, Config: config, Layers: layers,
		SchemaVersion: 2,
	}
	text, err := json.Marshal(m)
	check(s.t, err)
	s.send(http.MethodPut, "/v2/"+repo+"/manifests/"+tag, m.MediaType, text)
}

// push pushes an image with the tag 1.
func (s *site) push(repo string, layers ...[]byte) {
	config := ocispec.Image{OS: "linux", Architecture: "amd64"}
	var pushed []ocispec.Descriptor
	for _, layer := range layers {
		mediaType := ocispec.MediaTypeImageLayerZstd
		if bytes.HasPrefix(layer, []byte("\x1f\x8b")) {
			mediaType = ocispec.MediaTypeImageLayerGzip
		}
		pushed = append(pushed, s.blob(repo, mediaType, layer))
		config.RootFS.DiffIDs = append(config.RootFS.DiffIDs, digest.FromBytes(layer)) // only a key for Trivy
	}
	text, err := json.Marshal(config)
	check(s.t, err)
	s.manifest(repo, "1", s.blob(repo, ocispec.MediaTypeImageConfig, text), pushed...)
}

// trivy returns the command that scans an image. It contacts only the registry.
func (s *site) trivy(repo string) *exec.Cmd {
	cmd := exec.CommandContext(s.t.Context(), "trivy", "image", "--cache-dir", s.cache, "--cache-backend", "memory",
		"--skip-db-update", "--skip-java-db-update", "--skip-version-check", "--disable-telemetry", "--offline-scan",
		"--scanners", "vuln", "--format", "json", "--quiet", "--timeout", "20m", "--image-src", "remote", "--insecure",
		s.Addr+"/"+repo+":1")
	cmd.Env = append(os.Environ(), "TRIVY_USERNAME="+s.User, "TRIVY_PASSWORD="+s.Password, "DOCKER_CONFIG="+s.cache)
	cmd.Stderr = os.Stderr
	return cmd
}

// A report is the answer to a query.
type report struct {
	Database struct{ Built time.Time }
	Images   struct{ Covered, Incomplete, Pending int }
	Items    []struct {
		Platforms []struct {
			Findings []struct{ ID, Package, Version, FixedIn, Severity, Status, Path, Assumed string }
		}
	}
}

func (s *site) ask(query string) []byte {
	return s.send(http.MethodGet, "/apis/skerry.dev/v1/scan?"+query, "", nil)
}

// await returns the report about an image, once it is matched with a database that was built after a time.
func (s *site) await(repo string, after time.Time) (r report) {
	s.Await("the scan of "+repo, func() error {
		r = report{}
		check(s.t, json.Unmarshal(s.ask("reference=1&repository="+repo), &r))
		if r.Images.Pending > 0 || !r.Database.Built.After(after) {
			<-time.After(2 * time.Second) // so that the queries add little to a measurement
			return fs.ErrNotExist
		}
		return nil
	})
	return r
}

// tree returns the regular files below a path of this machine, under another name.
func tree(t testing.TB, from, to string) (all files) {
	check(t, filepath.Walk(from, func(name string, info fs.FileInfo, err error) error {
		if err != nil || !info.Mode().IsRegular() || info.Mode()&0o004 == 0 {
			return err
		}
		content, err := os.ReadFile(name)
		name = path.Join(to, strings.TrimPrefix(name, from))
		all = append(all, ocitest.File{Name: name, Content: string(content), Mode: int64(info.Mode().Perm())})
		return err
	}))
	return all
}

// thisDebian returns the packages of this machine, with the files of some. It names a release without an end of life.
func thisDebian(t testing.TB) files {
	all := scantest.Debian()[:2]
	for _, dir := range []string{"var/lib/dpkg", "usr/sbin", "usr/lib/python3"} {
		all = append(all, tree(t, "/"+dir, dir)...)
	}
	return all
}
