//go:build clients

package clients

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"skerry.dev/skerry/appliance/oci/ocitest"
)

// TestTrivyScansWithTheDatabaseFromTheRegistry carries the database of vulnerabilities to a site without a network, in
// a bundle with the images.
func TestTrivyScansWithTheDatabaseFromTheRegistry(t *testing.T) {
	t.Parallel()
	b, far := newBox(t), newBox(t)
	b.input(b.Password, "crane", "auth", "login", b.Addr, "-u", b.User, "--password-stdin")
	ref := b.ref("team/app:1")
	b.run("crane", "append", "--oci-empty-base", "-t", ref, "-f", b.archive("layer.tar.gz", map[string]string{
		"etc/debian_version":  "12.1\n",
		"var/lib/dpkg/status": "Package: leaky\nStatus: install ok installed\nVersion: 1.0\nArchitecture: all\n\n",
	}))

	b.mkdir("db")
	b.vulnerabilities(b.path("db", "trivy.db"))
	db, err := os.ReadFile(b.path("db", "trivy.db"))
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now().UTC().Format(time.RFC3339)
	b.archive("db.tar.gz", map[string]string{
		"trivy.db": string(db),
		"metadata.json": fmt.Sprintf(`{"Version": 2, "UpdatedAt": %q, "NextUpdate": %q}`, now,
			time.Now().Add(24*time.Hour).UTC().Format(time.RFC3339)),
	})
	b.regctlLogin()
	b.run("regctl", "artifact", "put", "--artifact-type", "application/vnd.aquasec.trivy.config.v1+json",
		"--file", "db.tar.gz", "--file-media-type", "application/vnd.aquasec.trivy.db.layer.v1.tar+gzip",
		"--file-title", b.ref("aquasecurity/trivy-db:2"))

	b.scan("team/app:1")

	// With a bill of materials beside the image, trivy need not read the layers.
	sbom, _ := b.scan("team/app:1", "--format", "cyclonedx")
	b.input(sbom, "regctl", "artifact", "put", "--artifact-type", "application/vnd.cyclonedx+json",
		"--file-media-type", "application/vnd.cyclonedx+json", "--subject", ref)

	b.run(b.program(), "bundle", "create", b.path("disk"), "team/app:1", "aquasecurity/trivy-db:2",
		"--data", b.absolute(b.Options.Data))
	far.run(far.program(), "bundle", "load", b.path("disk"), "--data", far.absolute(far.Options.Data))
	far.input(far.Password, "crane", "auth", "login", far.Addr, "-u", far.User, "--password-stdin")
	if _, log := far.scan("team/app:1", "--sbom-sources", "oci"); !strings.Contains(log, "Found SBOM") {
		t.Errorf("trivy does not use the bill of materials in the registry:\n%s", log)
	}
}

// scan has trivy find the vulnerability in an image.
func (b *box) scan(image string, more ...string) (found, log string) {
	b.t.Helper()
	found, log, err := b.try("", "trivy", append([]string{
		"image", "--db-repository", b.ref("aquasecurity/trivy-db:2"), "--skip-java-db-update", "--skip-version-check",
		"--disable-telemetry", "--scanners", "vuln", "--image-src", "remote", b.ref(image),
	}, more...)...)
	if err != nil || !strings.Contains(found, "CVE-2026-0001") || !strings.Contains(found, "leaky") {
		b.t.Errorf("trivy %q: %v\n%s%s", more, err, found, log)
	}
	return found, log
}

// archive writes files into a gzipped tar archive of the box.
func (b *box) archive(name string, files map[string]string) string {
	b.t.Helper()
	if err := os.WriteFile(b.path(name), ocitest.Layer(b.t, ocitest.Files(files)...), 0o644); err != nil {
		b.t.Fatal(err)
	}
	return b.path(name)
}

// vulnerabilities writes a database with one vulnerability, as trivy reads it.
func (b *box) vulnerabilities(path string) {
	b.t.Helper()
	db, err := bbolt.Open(path, 0o600, nil)
	if err != nil {
		b.t.Fatal(err)
	}
	err = db.Update(func(tx *bbolt.Tx) error {
		release, err := tx.CreateBucket([]byte("debian 12"))
		if err != nil {
			return err
		}
		of, err := release.CreateBucket([]byte("leaky"))
		if err != nil {
			return err
		}
		if err := of.Put([]byte("CVE-2026-0001"), []byte(`{"FixedVersion": "1.1"}`)); err != nil {
			return err
		}
		details, err := tx.CreateBucket([]byte("vulnerability"))
		if err != nil {
			return err
		}
		return details.Put([]byte("CVE-2026-0001"), []byte(`{"Title": "a leak", "Severity": "HIGH"}`))
	})
	if err != nil {
		b.t.Fatal(err)
	}
	if err := db.Close(); err != nil {
		b.t.Fatal(err)
	}
}
