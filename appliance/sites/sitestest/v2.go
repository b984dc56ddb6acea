package sitestest

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"path"
	"strconv"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

// listMax is more than any list of tags or referrers in a test.
const listMax = 1000

// v2Handler serves the part of /v2/ that bundles, imports and copies need.
type v2Handler struct{ *Registry }

// RoundTrip implements [http.RoundTripper].
func (v v2Handler) RoundTrip(r *http.Request) (*http.Response, error) {
	body, err := bodyOf(r)
	if err != nil {
		return nil, err
	}
	w := httptest.NewRecorder()
	route := strings.Trim(strings.TrimPrefix(r.URL.Path, "/v2"), "/")
	repo := meta.RepoName(path.Dir(path.Dir(route)))
	switch mounts := r.Method == http.MethodPost && len(body) == 0; {
	case mounts && v.file(digest.Digest(r.URL.Query().Get("mount"))) == nil: // the client cancels this upload
		w.Header().Set("Location", r.URL.Path+"1")
		return respond(w, r, http.StatusAccepted, nil, nil), nil
	case r.Method == http.MethodDelete:
		return respond(w, r, http.StatusNoContent, nil, nil), nil
	case r.Method == http.MethodPost || r.Method == http.MethodPut:
		return respond(w, r, http.StatusCreated, nil, v.write(r, repo, body)), nil
	}
	if blocks := admission.New(v.Meta.DB); r.Method == http.MethodHead && blocks.MayBlock() {
		w.Header().Set(admission.BlocksHeader, "true")
		if blocks.CheckBlock(digest.Digest(path.Base(route))) != nil {
			w.Header().Set(admission.Header, string(admission.Blocked))
		}
	}
	mediaType, content, err := v.read(repo, path.Base(path.Dir(route)), path.Base(route))
	w.Header().Set("Content-Type", mediaType)
	w.Header().Set("Docker-Content-Digest", digest.FromBytes(content).String())
	return respond(w, r, http.StatusOK, content, err), nil
}

// ServeHTTP implements [http.Handler].
func (v v2Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	response, err := v.RoundTrip(r)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	defer response.Body.Close()
	maps.Copy(w.Header(), response.Header)
	w.WriteHeader(response.StatusCode)
	_, _ = io.Copy(w, response.Body) // both ends are in memory
}

func (v v2Handler) read(repo meta.RepoName, kind, name string) (mediaType string, content []byte, err error) {
	switch kind {
	case "blobs":
		content, err = v.blob(repo, digest.Digest(name))
		return "application/octet-stream", content, err
	case "manifests":
		tag, _ := v.Meta.ResolveTag(repo, meta.Tag(name)) // the name may be a digest
		d := cmp.Or(tag.Digest, digest.Digest(name))
		if d.Validate() != nil {
			return "", nil, meta.ErrNotFound
		}
		m, err := v.Meta.Manifest(repo, d)
		return m.MediaType, m.Payload, err
	case "referrers":
		index := ocispec.Index{
			MediaType:     ocispec.MediaTypeImageIndex,
			SchemaVersion: 2,
		}
		index.Manifests, _, err = v.Meta.Referrers(repo, digest.Digest(name), "", "", listMax)
		content, err = encode(index, err)
		return index.MediaType, content, err
	case "tags":
		tags, _, err := v.Meta.Tags(repo, "", listMax)
		content, err = encode(map[string]any{"name": repo, "tags": tags}, err)
		return "application/json", content, err
	}
	return "application/json", []byte("{}"), nil
}

func (v v2Handler) write(r *http.Request, repo meta.RepoName, body []byte) error {
	query := r.URL.Query()
	if r.Method == http.MethodPut {
		var tags []meta.Tag
		for _, tag := range query["tag"] {
			tags = append(tags, meta.Tag(tag))
		}
		return v.putManifest(r.Context(), repo, body, tags, User+": "+r.Header.Get(auth.HeaderWhy))
	}
	d := digest.Digest(cmp.Or(query.Get("digest"), query.Get("mount")))
	if len(body) == 0 {
		body = v.file(d)
	}
	if digest.FromBytes(body) != d {
		return errDigest
	}
	return v.putBlob(r.Context(), repo, body)
}

var errDigest = errors.New("provided digest did not match uploaded content")

func bodyOf(r *http.Request) ([]byte, error) {
	if r.Body == nil {
		return nil, nil
	}
	defer r.Body.Close()
	return io.ReadAll(r.Body)
}

func encode(value any, err error) ([]byte, error) {
	if err != nil {
		return nil, err
	}
	return json.Marshal(value)
}

// respond returns the content with the status, or else the error.
func respond(w *httptest.ResponseRecorder, r *http.Request, status int, content []byte, err error) *http.Response {
	if err != nil {
		status, content = http.StatusBadRequest, []byte(err.Error())
	}
	switch {
	case meta.Absent(err):
		status = http.StatusNotFound
	case errors.Is(err, meta.ErrFull):
		status = http.StatusInsufficientStorage
	case errors.Is(err, meta.ErrUnavailable):
		status = http.StatusInternalServerError
	}
	w.Header().Set("Content-Length", strconv.Itoa(len(content)))
	w.WriteHeader(status)
	_, _ = w.Write(content) // never fails
	response := w.Result()
	response.Request = r
	return response
}
