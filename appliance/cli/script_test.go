package cli_test

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/binary"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode/utf16"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"github.com/rogpeppe/go-internal/testscript"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/await"
)

// exits runs a command that must end with a code: exits CODE COMMAND…
func exits(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: exits CODE COMMAND...")
	}
	want, err := strconv.Atoi(args[0])
	ts.Check(err)
	got := 0
	if err := ts.Exec(args[1], args[2:]...); err != nil {
		exit, ok := err.(*exec.ExitError) //nolint:errorlint // Exec returns it bare
		if !ok {
			ts.Fatalf("run %v: %v", args[1:], err)
		}
		got = exit.ExitCode()
	}
	if got != want {
		ts.Fatalf("%v: exit code %d, want %d", args[1:], got, want)
	}
}

// printsJSON checks that the last command has printed one JSON value, whose compact form matches: json PATTERN.
func printsJSON(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: json PATTERN")
	}
	var compact bytes.Buffer
	ts.Check(json.Compact(&compact, []byte(ts.ReadFile("stdout"))))
	if !regexp.MustCompile(args[0]).Match(compact.Bytes()) {
		ts.Fatalf("%s does not match %s", &compact, args[0])
	}
}

// uncomment copies the output of skerry config example, and uncomments every key: uncomment FROM TO.
func uncomment(ts *testscript.TestScript, _ bool, args []string) {
	all := regexp.MustCompile(`(?m)^#([a-z])`).ReplaceAllString(ts.ReadFile(args[0]), "$1")
	ts.Check(os.WriteFile(ts.MkAbs(args[1]), []byte(all), 0o600))
}

// wide copies a file to UTF-16 with a byte order mark and CRLF, as editors and shells on Windows write it: wide FROM
// TO.
func wide(ts *testscript.TestScript, _ bool, args []string) {
	var b []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + strings.ReplaceAll(ts.ReadFile(args[0]), "\n", "\r\n"))) {
		b = binary.LittleEndian.AppendUint16(b, unit)
	}
	ts.Check(os.WriteFile(ts.MkAbs(args[1]), b, 0o600))
}

// served finds the address in the log line of a registry that is up.
var served = regexp.MustCompile(`msg=serving addr=(\S+)`)

// serving starts a registry over plain HTTP on loopback and waits until it is
// up: serving DATA [FLAG…]. $ADDR is its address, and $PORT the port. It ends with the script.
func serving(ts *testscript.TestScript, _ bool, args []string) {
	log := ts.MkAbs("serve.log")
	f, err := os.OpenFile(log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	ts.Check(err)
	from, err := f.Seek(0, 2)
	ts.Check(err)
	bin, err := exec.LookPath("skerry")
	ts.Check(err)
	flags := append([]string{
		"serve", "--data", ts.MkAbs(args[0]), "--listen", "127.0.0.1:0", "--tls", "off",
		"--disk-soft", "100", "--disk-high", "100", "--disk-critical", "100", // the test must pass on a full disk, too
	}, args[1:]...)
	cmd := exec.Command(bin, flags...)
	cmd.Env = append(os.Environ(), "HTTPS_PROXY="+ts.Getenv("HTTPS_PROXY"), "HTTP_PROXY="+ts.Getenv("HTTP_PROXY"))
	cmd.Stderr = f
	ts.Check(cmd.Start())
	ts.Defer(func() {
		_ = cmd.Process.Signal(os.Interrupt)
		_ = cmd.Wait()
		_ = f.Close()
	})
	var m []string
	ts.Check(await.Within(patience).Every(10*time.Millisecond).Poll(context.Background(), func() error {
		text := ts.ReadFile(log)
		if m = served.FindStringSubmatch(text[from:]); m == nil {
			return fmt.Errorf("the registry did not come up:\n%s", text)
		}
		return nil
	}))
	_, port, err := net.SplitHostPort(m[1])
	ts.Check(err)
	ts.Setenv("ADDR", m[1])
	ts.Setenv("PORT", port)
}

// gone sets $GONE to the address of a server that has stopped: gone.
func gone(ts *testscript.TestScript, _ bool, _ []string) {
	address, err := await.FindAddress()
	ts.Check(err)
	ts.Setenv("GONE", address)
}

// fingerprint sets $FINGERPRINT to the fingerprint of a CA certificate, without using Skerry's code: fingerprint FILE.
func fingerprint(ts *testscript.TestScript, _ bool, args []string) {
	block, _ := pem.Decode([]byte(ts.ReadFile(args[0])))
	if block == nil {
		ts.Fatalf("no PEM in %s", args[0])
	}
	ts.Setenv("FINGERPRINT", fmt.Sprintf("sha256:%x", sha256.Sum256(block.Bytes)))
}

// selfSigned writes a new certificate in DER and its key in PEM: selfsigned CERTIFICATE KEY.
func selfSigned(ts *testscript.TestScript, _ bool, args []string) {
	public, private, err := ed25519.GenerateKey(nil)
	ts.Check(err)
	template := &x509.Certificate{NotBefore: time.Now(), NotAfter: time.Now().AddDate(0, 1, 0)}
	template.Subject.CommonName = "edge"
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	ts.Check(err)
	key, err := x509.MarshalPKCS8PrivateKey(private)
	ts.Check(err)
	ts.Check(os.WriteFile(ts.MkAbs(args[0]), certificate, 0o600))
	ts.Check(os.WriteFile(ts.MkAbs(args[1]), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600))
}

// pullManifest gets a manifest as the administrator: pull DATA REPOSITORY REFERENCE.
func pullManifest(ts *testscript.TestScript, _ bool, args []string) {
	url := "http://" + ts.Getenv("ADDR") + "/v2/" + args[1] + "/manifests/" + args[2]
	request, err := http.NewRequestWithContext(context.Background(), http.MethodGet, url, http.NoBody)
	ts.Check(err)
	request.SetBasicAuth("admin", strings.TrimSpace(ts.ReadFile(args[0]+"/admin-password")))
	response, err := http.DefaultClient.Do(request)
	ts.Check(err)
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		ts.Fatalf("the pull has the status %s", response.Status)
	}
}

// push pushes a small image whose only blob is CONTENT: push DATA REPOSITORY:TAG CONTENT. It sets $DIGEST to the digest
// of the manifest, and $BLOB to the digest of the blob. With !, the push must fail.
func push(ts *testscript.TestScript, fails bool, args []string) {
	repo, tag, _ := strings.Cut(args[1], ":")
	password := strings.TrimSpace(ts.ReadFile(args[0] + "/admin-password"))
	to := ocitest.Registry{URL: "http://" + ts.Getenv("ADDR"), User: "admin", Password: password}
	image := ocitest.New(ocitest.NewBlob(ocispec.MediaTypeEmptyJSON, args[2]))
	if err := image.TryPush(context.Background(), to, repo, tag); (err != nil) != fails {
		ts.Fatalf("the error of the push is %v", err)
	}
	ts.Setenv("DIGEST", image.Digest.String())
	ts.Setenv("BLOB", image.Blobs[0].Digest.String())
}
