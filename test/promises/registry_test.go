package promises_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	"skerry.dev/skerry/test/skerry"
)

func TestMain(m *testing.M) {
	skerry.UseDisk()
	skerry.Isolate()
	m.Run()
}

const (
	manifestType = "application/vnd.oci.image.manifest.v1+json"
	indexType    = "application/vnd.oci.image.index.v1+json"
)

// A registry is a running server with the means of its users.
type registry struct {
	t *testing.T
	*skerry.Server
	client *http.Client
}

// serve starts the program on a data directory. Nothing in the directory is ever old enough to be removed.
func serve(t *testing.T, data string) *registry {
	t.Helper()
	s := skerry.Start(t, skerry.Options{
		Data: data, Args: []string{"--node", "first", "--grace", "36500d", "--upload-ttl", "36500d"},
	})
	return &registry{t: t, Server: s, client: s.Client()}
}

// run runs a command of the program, which must succeed, and returns its standard output.
func (r *registry) run(input string, args ...string) string {
	r.t.Helper()
	cmd := exec.CommandContext(r.t.Context(), r.Options.Binary, args...)
	cmd.Env = append(os.Environ(), "SKERRY_DATA="+r.Options.Data)
	cmd.Stdin = strings.NewReader(input)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		r.t.Fatalf("skerry %s: %v\n%s", strings.Join(args, " "), err, &stderr)
	}
	return string(out)
}

// An answer is the response to a request.
type answer struct {
	status int
	header http.Header
	body   []byte
}

// ask sends a request. The account has the form NAME:PASSWORD; "" sends none.
func (r *registry) ask(account, method, path, contentType string, body []byte) answer {
	r.t.Helper()
	req, err := http.NewRequestWithContext(r.t.Context(), method, r.URL+path, bytes.NewReader(body))
	if err != nil {
		r.t.Fatal(err)
	}
	if name, password, ok := strings.Cut(account, ":"); ok {
		req.SetBasicAuth(name, password)
	}
	if contentType != "" {
		req.Header.Set("Content-Type", contentType)
	}
	req.Header.Set("Accept", manifestType+", "+indexType)
	resp, err := r.client.Do(req)
	if err != nil {
		r.t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		r.t.Fatal(err)
	}
	return answer{resp.StatusCode, resp.Header, b}
}

// want sends a request, and reports an error if the status is another one.
func (r *registry) want(status int, account, method, path, contentType string, body []byte) answer {
	r.t.Helper()
	a := r.ask(account, method, path, contentType, body)
	if a.status != status {
		name, _, _ := strings.Cut(account, ":")
		r.t.Errorf("%s %s as %q: %d, want %d: %.300s", method, path, name, a.status, status, a.body)
	}
	return a
}

// A descriptor refers to content, as the OCI image specification writes it.
type descriptor struct {
	MediaType string            `json:"mediaType"`
	Digest    string            `json:"digest"`
	Size      int               `json:"size"`
	Platform  map[string]string `json:"platform,omitempty"`
}

func describe(mediaType string, content []byte) descriptor {
	return descriptor{MediaType: mediaType, Digest: fmt.Sprintf("sha256:%x", sha256.Sum256(content)), Size: len(content)}
}

func (r *registry) blob(account, repo, mediaType, content string) descriptor {
	r.t.Helper()
	d := describe(mediaType, []byte(content))
	path := "/v2/" + repo + "/blobs/uploads/?digest=" + d.Digest
	r.want(201, account, "POST", path, "application/octet-stream", []byte(content))
	return d
}

// manifest pushes a manifest or an index with a tag, or by digest if the tag is "".
func (r *registry) manifest(account, repo, tag, mediaType string, content map[string]any) descriptor {
	r.t.Helper()
	content["schemaVersion"], content["mediaType"] = 2, mediaType
	b, err := json.Marshal(content)
	if err != nil {
		r.t.Fatal(err)
	}
	d := describe(mediaType, b)
	if tag == "" {
		tag = d.Digest
	}
	r.want(201, account, "PUT", "/v2/"+repo+"/manifests/"+tag, mediaType, b)
	return d
}

// image pushes an image whose only layer is text.
func (r *registry) image(account, repo, tag, text string) descriptor {
	r.t.Helper()
	return r.manifest(account, repo, tag, manifestType, map[string]any{
		"config": r.blob(account, repo, "application/vnd.oci.image.config.v1+json",
			`{"architecture":"amd64","os":"linux","rootfs":{"type":"layers","diff_ids":[]}}`),
		"layers": []descriptor{r.blob(account, repo, "application/vnd.oci.image.layer.v1.tar", text)},
	})
}
