//go:build storage

package storage

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob"

	"skerry.dev/skerry/blobstore/object"
	"skerry.dev/skerry/blobstore/object/backend"
	"skerry.dev/skerry/test/await"
)

const (
	bucket    = "images"
	accessKey = "skerry"
	secretKey = "a secret that is long enough"
	// Azurite's own account and key, which its documentation names.
	azureAccount = "devstoreaccount1"
	azureKey     = "Eby8vdM02xNOcqFlqUwJPLlmEtlCDXJ1OUzFT50uSRZ6IFsuFq2UVErCz4I6tq/K1SZFPTOtr/KBHBeksoGMGw=="
)

// A place is an object store with an empty bucket.
type place struct {
	cfg   object.Config // all but Staging
	proxy *proxy        // what stands before the server
	ca    string        // file with what signs the server's certificate; "" without TLS
	dir   string        // where the server keeps its files; "" if a test cannot read them
}

// A store is a program that serves places.
type store struct {
	name string
	open func(*testing.T) *place
}

var places = []store{
	{"s3", openS3},
	{"gcs", openGCS},
	{"azure", openAzure},
}

// more are other programs that speak S3, for the tests of what S3 leaves to the program.
var more = []store{
	{"seaweedfs", openSeaweedFS},
	{"garage", openGarage},
}

// onEach runs a test against every kind of store, and against others.
func onEach(t *testing.T, test func(*testing.T, *place), others ...store) {
	t.Helper()
	on(t, slices.Concat(places, others), test)
}

func on(t *testing.T, stores []store, test func(*testing.T, *place)) {
	t.Helper()
	t.Parallel()
	for _, p := range stores {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			test(t, p.open(t))
		})
	}
}

func openS3(t *testing.T) *place {
	t.Helper()
	dir, addr := t.TempDir(), await.OwnAddresses(t, 1)[0]
	if err := os.Mkdir(filepath.Join(dir, bucket), 0o700); err != nil {
		t.Fatal(err)
	}
	run(t, addr, "versitygw", "--port", addr, "--access", accessKey, "--secret", secretKey, "--quiet",
		"posix", "--sidecar", t.TempDir(), dir)
	p := startProxy(t, "http://"+addr, nil)
	return &place{proxy: p, dir: dir, cfg: object.Config{Settings: backend.Settings{
		Kind: "s3", Bucket: bucket, Endpoint: p.url, KeyID: accessKey, Key: secretKey,
	}}}
}

func openGCS(t *testing.T) *place {
	t.Helper()
	addr := await.OwnAddresses(t, 1)[0]
	host, port, _ := net.SplitHostPort(addr)
	p := startProxy(t, "http://"+addr, nil)
	run(t, addr, "fake-gcs-server", "-scheme", "http", "-host", host, "-port", port, "-backend", "memory",
		"-public-host", strings.TrimPrefix(p.url, "http://"), "-external-url", p.url, "-log-level", "error")
	post(t, http.DefaultClient, p.url+"/storage/v1/b?project=test", `{"name":"`+bucket+`"}`)
	return &place{proxy: p, cfg: object.Config{Settings: backend.Settings{
		Kind: "gcs", Bucket: bucket, Endpoint: p.url, KeyFile: serviceAccount(t, addr),
	}}}
}

func openAzure(t *testing.T) *place {
	t.Helper()
	url, ca := azurite(t)
	p := startProxy(t, url, trusting(t, ca).Transport)
	return &place{proxy: p, cfg: azureConfig(p.url, makeContainer(t, url, trusting(t, ca)))}
}

func openAzureTLS(t *testing.T) *place {
	t.Helper()
	url, ca := azurite(t)
	return &place{ca: ca, cfg: azureConfig(url, makeContainer(t, url, trusting(t, ca)))}
}

func azureConfig(url, container string) object.Config {
	return object.Config{
		Kind: "azure", Bucket: container, Endpoint: url + "/" + azureAccount, Account: azureAccount, Key: azureKey,
	}
}

// A shared server is there for all tests, because it takes seconds to start.
type shared struct {
	start   sync.Once
	url, ca string // "" if it did not start
	admin   string // where buckets are made, if not at url
	master  string // of SeaweedFS, for its shell
	stop    func()
}

var azuriteShared, seaweedFS, swift shared

// begin starts the server for the first test that needs it. run gets a directory for its files, and returns how to end
// it.
func (s *shared) begin(t *testing.T, run func(dir string) (end func() string)) {
	t.Helper()
	s.start.Do(func() {
		dir, err := os.MkdirTemp("", "skerry-store-") //nolint:usetesting // it outlives this test
		if err != nil {
			t.Fatal(err)
		}
		s.stop = func() { _ = os.RemoveAll(dir) }
		end := run(dir)
		s.stop = func() {
			_ = end()
			_ = os.RemoveAll(dir)
		}
	})
	if s.url == "" {
		t.Fatal("the server did not start; the first test that needed it shows why")
	}
}

// azurite returns the address of Azurite, and the file with what signs its certificate.
func azurite(t *testing.T) (url, ca string) {
	t.Helper()
	azuriteShared.begin(t, func(dir string) (end func() string) {
		addr := await.OwnAddresses(t, 1)[0]
		cert, key := certificate(t, dir, addr)
		host, port, _ := net.SplitHostPort(addr)
		end = launch(t, addr, "azurite-blob", "--cert", cert, "--key", key, "--blobHost", host, "--blobPort", port,
			"--silent", "--skipApiVersionCheck", "--disableTelemetry", "--location", dir)
		azuriteShared.url, azuriteShared.ca = "https://"+addr, cert
		return end
	})
	return azuriteShared.url, azuriteShared.ca
}

func TestMain(m *testing.M) {
	flag.Parse()
	if *onlySwift {
		places = []store{{"swift", openSwift}}
		placesTLS, more = places, nil
	}
	code := m.Run()
	for _, s := range []*shared{&azuriteShared, &seaweedFS, &swift} {
		if s.stop != nil {
			s.stop()
		}
	}
	os.Exit(code)
}

// makeContainer makes a container of a name that nobody has, and returns that.
func makeContainer(t *testing.T, url string, by *http.Client) (name string) {
	t.Helper()
	endpoint := url + "/" + azureAccount
	credential, err := azblob.NewSharedKeyCredential(azureAccount, azureKey)
	if err != nil {
		t.Fatal(err)
	}
	client, err := azblob.NewClientWithSharedKeyCredential(endpoint, credential,
		&azblob.ClientOptions{Transport: by})
	if err != nil {
		t.Fatal(err)
	}
	name = secretName()
	if _, err := client.CreateContainer(t.Context(), name, nil); err != nil {
		t.Fatalf("create container: %v", err)
	}
	return name
}

// run starts a server, waits until it listens at addr, and ends it with the test.
func run(t *testing.T, addr, program string, args ...string) {
	t.Helper()
	end := launch(t, addr, program, args...)
	t.Cleanup(func() {
		if log := end(); t.Failed() {
			t.Log(log)
		}
	})
}

// launch starts a server, and waits until it listens at addr. The caller must end it, which returns the end of its log.
func launch(t *testing.T, addr, program string, args ...string) (end func() string) {
	t.Helper()
	path, err := exec.LookPath(program)
	if err != nil {
		t.Fatalf("%v: make storage installs it", err)
	}
	var log bytes.Buffer
	cmd := exec.Command(path, args...)
	cmd.Stdout, cmd.Stderr = &log, &log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} // a test that panics cannot clean up
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }() // ends with the process
	end = func() string {
		_ = cmd.Process.Kill()
		return fmt.Sprintf("%s ended: %v\n%s", program, <-ended, log.Bytes()[max(0, log.Len()-4096):])
	}
	if err := listening(t.Context(), addr, ended); err != nil {
		ended <- err
		t.Fatalf("%s: %v\n%s", program, err, end())
	}
	return end
}

func listening(ctx context.Context, addr string, ended <-chan error) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		c, err := net.Dial("tcp", addr)
		if err == nil {
			return c.Close()
		}
		select {
		case err := <-ended:
			return fmt.Errorf("ended: %w", err)
		case <-tick.C:
		case <-ctx.Done():
			return errors.Join(err, ctx.Err())
		}
	}
}

func post(t *testing.T, by *http.Client, url, body string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if body != "" {
		req.Header.Set("Content-Type", "application/json")
	}
	resp, err := by.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK && resp.StatusCode != http.StatusCreated {
		t.Fatalf("post %s: %s", url, resp.Status)
	}
}

// secretName is not to be guessed.
func secretName() string { return strings.ToLower(rand.Text()) }
