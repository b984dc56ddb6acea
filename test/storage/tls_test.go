//go:build storage

package storage

import (
	cryptotls "crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"skerry.dev/skerry/blobstore/object"
	"skerry.dev/skerry/blobstore/object/backend"
	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/tls/tlstest"
)

// placesTLS are places for a process of its own, over TLS where addresses that clients
// are sent to want that, or certificates can be given.
var placesTLS = []store{
	{"s3", openS3TLS},
	{"gcs", openGCSTLS},
	{"azure", openAzureTLS},
}

// onEachTLS runs a test against every kind of store, and against others.
func onEachTLS(t *testing.T, test func(*testing.T, *place), others ...store) {
	t.Helper()
	on(t, slices.Concat(placesTLS, others), test)
}

// certificate is one for the host of addr that signs itself, and its key.
func certificate(t *testing.T, dir, addr string) (cert, key string) {
	t.Helper()
	host, _, _ := net.SplitHostPort(addr)
	return tlstest.NewCA(t, "object store", host).Write(t, dir, "tls")
}

func openGCSTLS(t *testing.T) *place {
	t.Helper()
	addr := await.OwnAddresses(t, 1)[0]
	cert, key := certificate(t, t.TempDir(), addr)
	host, port, _ := net.SplitHostPort(addr)
	url := "https://" + addr
	run(t, addr, "fake-gcs-server", "-scheme", "https", "-cert-location", cert, "-private-key-location", key,
		"-host", host, "-port", port, "-backend", "memory", "-public-host", addr, "-external-url", url, "-log-level", "error")
	post(t, trusting(t, cert), url+"/storage/v1/b?project=test", `{"name":"`+bucket+`"}`)
	return &place{ca: cert, cfg: object.Config{Settings: backend.Settings{
		Kind: "gcs", Bucket: bucket, Endpoint: url, KeyFile: serviceAccount(t, addr),
	}}}
}

func openS3TLS(t *testing.T) *place {
	t.Helper()
	dir, addr := t.TempDir(), await.OwnAddresses(t, 1)[0]
	cert, key := certificate(t, t.TempDir(), addr)
	if err := os.Mkdir(filepath.Join(dir, bucket), 0o700); err != nil {
		t.Fatal(err)
	}
	run(t, addr, "versitygw", "--port", addr, "--access", accessKey, "--secret", secretKey, "--quiet",
		"--cert", cert, "--key", key, "posix", "--sidecar", t.TempDir(), dir)
	return &place{ca: cert, dir: dir, cfg: object.Config{Settings: backend.Settings{
		Kind: "s3", Bucket: bucket, Endpoint: "https://" + addr, KeyID: accessKey, Key: secretKey,
	}}}
}

// trusting is a client that trusts what file signs.
func trusting(t *testing.T, file string) *http.Client {
	t.Helper()
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(b)
	return &http.Client{Transport: &http.Transport{TLSClientConfig: &cryptotls.Config{RootCAs: pool}}}
}
