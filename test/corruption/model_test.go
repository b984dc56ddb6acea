//go:build crash

package corruption

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// A response is what the trials compare.
type response struct {
	status    int
	mediaType string
	body      string
}

// A model has the right response for each path.
type model map[string]response

// An author fills a registry, and writes its model.
type author struct {
	t      *testing.T
	node   *node
	random *rand.Rand
	model  model
}

func (a *author) send(status int, method, path string, body []byte) {
	repeated := false
	eventually(a.t, method+" "+path, func() error {
		got, _, err := a.node.request(method, path, body)
		if repeated && method == http.MethodDelete && got.status == http.StatusNotFound {
			return nil // an earlier attempt has taken effect, but an election has lost its result
		}
		repeated = true
		if err == nil && got.status != status {
			err = fmt.Errorf("status %d: %s", got.status, got.body)
		}
		return err
	})
}

func (a *author) blob(repo string, content []byte) ocispec.Descriptor {
	const mediaType = "application/octet-stream"
	d := digest.FromBytes(content)
	a.send(http.StatusCreated, http.MethodPost, "/v2/"+repo+"/blobs/uploads/?digest="+d.String(), content)
	a.model["/v2/"+repo+"/blobs/"+d.String()] = response{http.StatusOK, mediaType, string(content)}
	return ocispec.Descriptor{MediaType: mediaType, Digest: d, Size: int64(len(content))}
}

// push pushes an image. Some manifests are larger than a page of the database.
func (a *author) push(repo, tag string, subject *ocispec.Descriptor) ocispec.Descriptor {
	m := ocispec.Manifest{
		MediaType:   ocispec.MediaTypeImageManifest,
		Config:      a.blob(repo, []byte("{}")),
		Layers:      []ocispec.Descriptor{a.blob(repo, randomBytes(a.random, 1+a.random.IntN(2*blockSize)))},
		Subject:     subject,
		Annotations: map[string]string{"note": fmt.Sprintf("%x", randomBytes(a.random, 4<<a.random.IntN(12)))},

		SchemaVersion: 2,
	}
	content, err := json.Marshal(m)
	must(a.t, err)
	d := digest.FromBytes(content)
	a.send(http.StatusCreated, http.MethodPut, "/v2/"+repo+"/manifests/"+tag, content)
	for _, reference := range []string{tag, d.String()} {
		a.model["/v2/"+repo+"/manifests/"+reference] = response{http.StatusOK, m.MediaType, string(content)}
	}
	return ocispec.Descriptor{MediaType: m.MediaType, Digest: d, Size: int64(len(content))}
}

// record adds the present response to the model. Its body must contain a text.
func (a *author) record(path, text string) {
	var got response
	eventually(a.t, path, func() (err error) {
		got, _, err = a.node.request(http.MethodGet, path, nil)
		if got.status == http.StatusServiceUnavailable { // during an election
			return fmt.Errorf("status %d: %s", got.status, got.body)
		}
		return err
	})
	if got.status != http.StatusOK || !strings.Contains(got.body, text) {
		a.t.Fatalf("%s: %v lacks %s", path, got, text)
	}
	a.model[path] = got
}

// release adds images, a signature, a moved tag, a deleted tag and garbage to each repository.
func (a *author) release(version string) {
	for _, repo := range []string{"team/app", "team/db"} {
		image := a.push(repo, version, nil)
		signature := a.push(repo, version+"-signature", &image)
		a.push(repo, "latest", nil)
		a.push(repo, "deleted", nil)
		a.send(http.StatusAccepted, http.MethodDelete, "/v2/"+repo+"/manifests/deleted", nil)
		a.model["/v2/"+repo+"/manifests/deleted"] = response{status: http.StatusNotFound}
		garbage := a.blob(repo, randomBytes(a.random, 100))
		delete(a.model, "/v2/"+repo+"/blobs/"+garbage.Digest.String())
		a.record("/v2/"+repo+"/referrers/"+image.Digest.String(), signature.Digest.String())
		a.record("/v2/"+repo+"/tags/list", version)
	}
	a.record("/v2/_catalog", "team/db")
}

// A comparison has the responses of a node that differ from the model.
type comparison struct {
	refused []string            // paths with a 5xx, without a response, or with a stale one that has a warning
	wrong   map[string]response // by path
}

// compare sends all requests of the model to a node.
func (m model) compare(n *node) comparison {
	c := comparison{wrong: map[string]response{}}
	for _, path := range slices.Sorted(maps.Keys(m)) {
		got, stale, err := n.request(http.MethodGet, path, nil)
		want := m[path]
		switch {
		case err != nil || got.status >= http.StatusInternalServerError:
			c.refused = append(c.refused, path)
		case got == want || got.status == want.status && want.status != http.StatusOK:
		case stale && !m.isCorruptManifest(path, got):
			c.refused = append(c.refused, path)
		default:
			c.wrong[path] = got
		}
	}
	return c
}

// isCorruptManifest reports whether a response has a manifest that was never pushed.
func (m model) isCorruptManifest(path string, got response) bool {
	if got.status != http.StatusOK || !strings.Contains(path, "/manifests/") {
		return false
	}
	for _, known := range m {
		if known.body == got.body {
			return false
		}
	}
	return true
}

// err returns nil if all responses were right.
func (c comparison) err() error {
	for path, got := range c.wrong {
		return fmt.Errorf("%d wrong responses, such as %s: %d %.100q", len(c.wrong), path, got.status, got.body)
	}
	if len(c.refused) > 0 {
		return fmt.Errorf("%d requests are refused, such as %s", len(c.refused), c.refused[0])
	}
	return nil
}
