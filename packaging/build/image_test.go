package main

import (
	"archive/tar"
	"bytes"
	"crypto/x509"
	"io"
	"os"
	"testing"
)

// A container has no system whose authorities could be trusted: without its own it would get nothing
// from a public registry or object store.
func TestTheImageTrustsPublicAuthorities(t *testing.T) {
	text := fileOfImage(t, "etc/ssl/certs/ca-certificates.crt") // where Go looks first
	if !x509.NewCertPool().AppendCertsFromPEM(text) {
		t.Errorf("%d bytes without a certificate", len(text))
	}
}

func TestTheImageHasTheLicenses(t *testing.T) {
	if text := fileOfImage(t, "usr/share/licenses/skerry/THIRD_PARTY_LICENSES"); string(text) != licensesFile {
		t.Errorf("the file has %q", text)
	}
}

// fileOfImage returns a file of an image. Each staged file has its own name as its content.
func fileOfImage(t *testing.T, path string) []byte {
	t.Helper()
	j := buildJob{stage: t.TempDir()}
	for _, name := range []string{"skerry-amd64", licensesFile} {
		if err := os.WriteFile(j.stagePath(name), []byte(name), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	archive, err := j.rootFS("amd64")
	if err != nil {
		t.Fatal(err)
	}
	files := tar.NewReader(bytes.NewReader(archive))
	for h, err := files.Next(); err == nil; h, err = files.Next() {
		if h.Name != path {
			continue
		}
		text, err := io.ReadAll(files)
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	t.Fatalf("the image lacks %s", path)
	return nil
}
