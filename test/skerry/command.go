package skerry

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/await"
)

// Run runs the program with args and the variables of the server, and returns its output and its exit code.
func (s *Server) Run(args ...string) (output string, code int) {
	s.t.Helper()
	cmd := exec.CommandContext(s.t.Context(), s.Options.Binary, args...)
	cmd.Env = environment("XDG_CACHE_HOME=" + os.DevNull) // keeps bundles out of the user's cache
	cmd.Env = append(cmd.Env, s.Options.Env...)
	out, err := cmd.CombinedOutput()
	if err != nil && !errors.As(err, new(*exec.ExitError)) {
		s.t.Fatalf("skerry %q: %v", args, err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// Must is [Server.Run], but the test fails unless the exit code is 0.
func (s *Server) Must(args ...string) string {
	s.t.Helper()
	out, code := s.Run(args...)
	if code != 0 {
		s.t.Fatalf("skerry %q: exit code %d\n%s", args, code, out)
	}
	return out
}

// Await calls try until it returns nil. The test fails if that takes longer than a start may take.
func (s *Server) Await(what string, try func() error) {
	s.t.Helper()
	await.Within(s.Options.Ready).Success(s.t, what, try)
}

// A StatusError is an unexpected answer of the server.
type StatusError struct {
	Status int
	Text   string
}

// Error implements error.
func (e *StatusError) Error() string { return fmt.Sprintf("status %d: %s", e.Status, e.Text) }

// want sends a request, and returns the body of the answer. It returns a [*StatusError] for another status than want.
func (s *Server) want(want int, method, path string, body []byte) ([]byte, error) {
	const kind = "application/vnd.oci.image.manifest.v1+json"
	header := http.Header{"Content-Type": {kind}, "Accept": {kind}}
	status, _, answer, err := s.TryDo(method, path, header, bytes.NewReader(body))
	if err == nil && status != want {
		err = &StatusError{status, fmt.Sprintf("%s %s: %s", method, path, answer)}
	}
	return answer, err
}

// Push pushes an image with one layer.
func (s *Server) Push(repo, tag string, layer []byte) error {
	config := fmt.Appendf(nil, `{"architecture":"amd64","os":"linux","rootfs":{"type":"layers","diff_ids":[%q]}}`,
		digest.FromBytes(layer))
	return s.push(repo, tag, ocispec.MediaTypeImageConfig, ocispec.MediaTypeImageLayer, config, layer)
}

// PushTyped pushes REPOSITORY:TAG with an empty configuration and one layer. It fails the test on an error.
func (s *Server) PushTyped(name, configType, layerType string, layer []byte) {
	s.t.Helper()
	repo, tag, _ := strings.Cut(name, ":")
	if err := s.push(repo, tag, configType, layerType, []byte("{}"), layer); err != nil {
		s.t.Fatal(err)
	}
}

func (s *Server) push(repo, tag, configType, layerType string, config, layer []byte) error {
	image := ocitest.New(ocitest.NewBlob(configType, config), ocitest.NewBlob(layerType, layer))
	for _, blob := range [][]byte{layer, config} {
		path := "/v2/" + repo + "/blobs/uploads/?digest=" + digest.FromBytes(blob).String()
		if _, err := s.want(http.StatusCreated, http.MethodPost, path, blob); err != nil {
			return err
		}
	}
	_, err := s.want(http.StatusCreated, http.MethodPut, "/v2/"+repo+"/manifests/"+tag, image.Payload)
	return err
}

// Pull returns an error unless the server has the image that [Server.Push] has pushed with the same arguments.
func (s *Server) Pull(repo, tag string, layer []byte) error {
	d := digest.FromBytes(layer).String()
	manifest, err := s.want(http.StatusOK, http.MethodGet, "/v2/"+repo+"/manifests/"+tag, nil)
	if err != nil {
		return err
	}
	got, err := s.want(http.StatusOK, http.MethodGet, "/v2/"+repo+"/blobs/"+d, nil)
	if err == nil && (!bytes.Contains(manifest, []byte(d)) || !bytes.Equal(got, layer)) {
		err = fmt.Errorf("%s:%s is another image", repo, tag)
	}
	return err
}

// Target returns the server as the target of [ocitest.Image.Push], with the login that [Server.Do] uses.
func (s *Server) Target() ocitest.Registry {
	return ocitest.Registry{URL: s.URL, Client: s.client, User: s.User, Password: s.Password}
}
