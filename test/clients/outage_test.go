//go:build clients

package clients

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"time"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/trust"
	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/line"
)

// A pullFunc pulls the cached tag on a machine without images. Its text has a digest of the image.
type pullFunc func() (string, error)

// TestCachedTagsSurviveOutages runs one history of I20 with each client.
func TestCachedTagsSurviveOutages(t *testing.T) {
	t.Parallel()
	for name, client := range map[string]func(site) pullFunc{
		"containerd": site.containerdPuller, "podman": site.podmanPuller, "required signatures": site.signedPuller,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			origin := new(ocitest.Origin)
			s := newSite(t, line.New(t, nil, origin, "http://far"), "freshFor: 0s")
			s.line.Is(failing(origin, func(*http.Request) bool { return false }))
			runOutages(s, origin, client(s))
		})
	}
}

func runOutages(s site, origin *ocitest.Origin, pull pullFunc) {
	release := s.signedReleases(origin)
	gets := func(want ocitest.Image) error {
		text, err := pull()
		if err != nil {
			return fmt.Errorf("%w: %s", err, text)
		}
		imageID := want.Entries[0].Blobs[0].Digest
		if !strings.Contains(text, want.Digest.Encoded()) && !strings.Contains(text, imageID.Encoded()) {
			return fmt.Errorf("got another image than %s: %s", want.Digest, text)
		}
		return nil
	}

	old := release(0)
	s.noError(gets(old))
	var next ocitest.Image
	for version := range 5 {
		next = release(version + 1)
		s.Do(http.MethodHead, "/v2/far/team/app/manifests/1", nil, nil)
	}
	s.Must("prune", "--keep-younger-than", "0s", "--keep-tag-revisions", "3", "--data", s.Options.Data)

	s.line.Is(failing(origin, line.Blob))
	if gets(old) != nil {
		s.noError(gets(old))
	}

	s.line.Is(failing(origin, func(*http.Request) bool { return true }))
	s.Restart()
	s.noError(gets(old))
	if out := s.Must("mirror", "status", "--data", s.Options.Data); !strings.Contains(out, "from its history: "+cached) {
		s.t.Errorf("skerry mirror status:\n%s", out)
	}

	s.line.Is(failing(origin, func(*http.Request) bool { return false }))
	await.Within(2*time.Minute).Every(time.Second).Success(s.t, "the new image", func() error { return gets(next) })

	s.line.Is(failing(origin, func(*http.Request) bool { return true }))
	s.noError(gets(next))
}

func (s site) noError(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// failing serves an origin, but responds with 503 to some requests.
func failing(origin http.Handler, fails func(*http.Request) bool) line.Fault {
	return func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
		if fails(r) {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		origin.ServeHTTP(w, r)
	}
}

// signedReleases writes cosign.pub, and returns a function that moves the tag of the origin to a signed index.
func (s site) signedReleases(origin *ocitest.Origin) func(version int) ocitest.Image {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	s.noError(err)
	public, err := x509.MarshalPKIXPublicKey(key.Public())
	s.noError(err)
	s.write("cosign.pub", string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: public})))

	return func(version int) ocitest.Image {
		layer := ocitest.NewBlob(ocispec.MediaTypeImageLayer, ocitest.Tar(s.t, ocitest.Text("version", fmt.Sprint(version))))
		config := fmt.Sprintf(`{"os":"linux","architecture":%q,"rootfs":{"type":"layers","diff_ids":[%q]}}`,
			runtime.GOARCH, layer.Digest)
		image := ocitest.New(ocitest.Config(config), layer).On(runtime.GOARCH)

		claim := fmt.Appendf(nil, `{"optional": null, "critical": {"type": "cosign container image signature",
			"image": {"docker-manifest-digest": %q}, "identity": {"docker-reference": %q}}}`, image.Digest, s.ref("team/app"))
		sum := sha256.Sum256(claim)
		signature, err := ecdsa.SignASN1(rand.Reader, key, sum[:])
		s.noError(err)

		origin.Add("team/app", trust.Tag(image.Digest), ocitest.Cosign(claim, base64.StdEncoding.EncodeToString(signature)))
		return origin.Add("team/app", "1", ocitest.Index(image))
	}
}

func (s site) output(name string, args ...string) (string, error) {
	stdout, stderr, err := s.try("", name, args...)
	return stdout + stderr, err
}

func (s site) containerdPuller() pullFunc {
	s.write("certs.d/"+s.Addr+"/hosts.toml", fmt.Sprintf("server = %q\n[host.%[1]q]\nca = %q\n", s.URL, s.CA))
	ctr := s.containerd()
	return func() (string, error) {
		ctr("images", "rm", "--sync", s.ref(cached))
		name, args := asRoot("ctr", "--address", s.path("ctr.sock"), "images", "pull", "--snapshotter", "native",
			"--hosts-dir", s.path("certs.d"), "--user", s.credentials(), s.ref(cached))
		if text, err := s.output(name, args...); err != nil {
			return text, err
		}
		return ctr("images", "ls"), nil
	}
}

func (s site) podmanPuller() pullFunc {
	s.podmanLogin()
	return func() (string, error) {
		s.run("podman", "rmi", "--ignore", s.ref(cached))
		return s.output("podman", "pull", "-q", "--cert-dir", s.certs(), "docker://"+s.ref(cached))
	}
}

func (s site) signedPuller() pullFunc {
	return func() (string, error) {
		return s.output(sigstoreSkopeo(), s.signedPull(s.box, cached, runtime.GOARCH)...)
	}
}
