//go:build older

package deletions_test

import (
	"encoding/json"
	"net/http"
	"net/url"
	"path/filepath"
	"slices"
	"testing"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/test/skerry"
)

// A state is what a registry has. Each list is sorted.
type state struct {
	tags      []string // REPOSITORY:TAG DIGEST
	manifests []string // REPOSITORY@DIGEST
	files     []string // the names of the blob files
}

// readState asks for each manifest that was ever pushed. It asks for no blob, because that would renew its lease.
func readState(t *testing.T, c *content, s *skerry.Server) (st state) {
	t.Helper()
	for _, repo := range repositories() {
		for _, tag := range listTags(t, s, repo) {
			st.tags = append(st.tags, repo+":"+tag+" "+resolve(t, s, repo, tag))
		}
	}
	savePulls(s)

	for _, m := range c.manifests {
		if hasManifest(t, s, m.repo, m.Digest.String()) {
			st.manifests = append(st.manifests, m.name())
		}
	}

	files, err := filepath.Glob(filepath.Join(s.Options.Data, "storage/blobs/*/*/*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		st.files = append(st.files, filepath.Base(file))
	}

	slices.Sort(st.tags)
	slices.Sort(st.manifests)
	st.manifests = slices.Compact(st.manifests)
	return st
}

// savePulls makes a registry store the checks of its tags, which count as pulls. The programs do that by themselves
// before different jobs, so skerry disk would show different numbers.
func savePulls(s *skerry.Server) {
	s.Must("rm", busyRepo, "--not-pulled", "30d", "--dry-run", "--data", s.Options.Data)
}

func listTags(t *testing.T, s *skerry.Server, repo string) []string {
	t.Helper()
	status, _, body := s.Do(http.MethodGet, "/v2/"+repo+"/tags/list", nil, nil)
	if status == http.StatusNotFound {
		return nil
	}
	var list struct{ Tags []string }
	if err := json.Unmarshal(body, &list); err != nil || status != http.StatusOK {
		t.Fatalf("list the tags of %s: %d %s", repo, status, body)
	}
	return list.Tags
}

// resolve returns the digest of a manifest, or "" if the repository does not have it.
func resolve(t *testing.T, s *skerry.Server, repo, reference string) string {
	t.Helper()
	accept := http.Header{"Accept": {ocispec.MediaTypeImageManifest, ocispec.MediaTypeImageIndex}}
	status, header, _ := s.Do(http.MethodHead, "/v2/"+repo+"/manifests/"+reference, accept, nil)
	if status != http.StatusOK && status != http.StatusNotFound {
		t.Fatalf("look for %s in %s: status %d", reference, repo, status)
	}
	return header.Get("Docker-Content-Digest")
}

// hasManifest asks the control API, because a request to the registry for a digest would keep its image.
func hasManifest(t *testing.T, s *skerry.Server, repo, digest string) bool {
	t.Helper()
	query := url.Values{"repository": {repo}, "reference": {digest}}
	status, _, body := s.Do(http.MethodGet, "/apis/skerry.dev/v1/image?"+query.Encode(), nil, nil)
	if status != http.StatusOK && status != http.StatusNotFound {
		t.Fatalf("look for %s in %s: %d %s", digest, repo, status, body)
	}
	return status == http.StatusOK
}

func (s state) lines() []string { return slices.Concat(s.tags, s.manifests, s.files) }

// without returns the lines of a that b lacks.
func without(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(line string) bool { return slices.Contains(b, line) })
}
