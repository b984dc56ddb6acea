package remote_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"
)

const ociManifest = "application/vnd.oci.image.manifest.v1+json"

func (u *upstream) tag(payload, tag string) digest.Digest {
	u.t.Helper()
	u.send(http.MethodPut, "/v2/team/app/manifests/"+tag, ociManifest, []byte(payload))
	return digest.FromString(payload)
}

func manifestOf(blob digest.Digest, more string) string {
	return fmt.Sprintf(`{"schemaVersion": 2, "mediaType": %q, "layers": [], "config": {
		"mediaType": "application/vnd.oci.image.config.v1+json", "digest": %q, "size": 7}%s}`, ociManifest, blob, more)
}

func TestResolveTellsWhatATagNames(t *testing.T) {
	u, c := newUpstream(t, false), newClient(t)
	_, blob := u.push([]byte("content"))
	want := u.tag(manifestOf(blob, ""), "v1")
	if d, err := c.Resolve(t.Context(), u.repository(), "v1"); err != nil || d != want {
		t.Errorf("got %s (%v)", d, err)
	}
	for name, status := range map[string]int{
		"without a digest in the answer": http.StatusOK, "without HEAD": http.StatusMethodNotAllowed,
	} {
		u.answer(func(w http.ResponseWriter, r *http.Request) bool {
			if !strings.Contains(r.URL.Path, "/manifests/") {
				return false
			}
			if r.Method == http.MethodGet {
				_, _ = w.Write([]byte(manifestOf(blob, "")))
			} else {
				w.WriteHeader(status)
			}
			return true
		})
		if d, err := c.Resolve(t.Context(), u.repository(), "v1"); err != nil || d != want {
			t.Errorf("%s: %s (%v)", name, d, err)
		}
	}
}

func TestTagsGoOnWhereThePageEnds(t *testing.T) {
	u, c := newUpstream(t, false), newClient(t)
	_, blob := u.push([]byte("content"))
	var want []string
	for n := range 1200 {
		tag := fmt.Sprintf("v%04d", n)
		u.tag(manifestOf(blob, ""), tag)
		want = append(want, tag)
	}
	if got, err := c.Tags(t.Context(), u.repository()); err != nil || !slices.Equal(got, want) {
		t.Errorf("%d tags (%v)", len(got), err)
	}
}

// A registry must not be able to fill the memory with a list that has no end.
func TestAListWithoutEndIsNotRead(t *testing.T) {
	for name, next := range map[string]func(page int) string{
		"the same page again": func(int) string { return "n=1000" },
		"always another one":  func(page int) string { return fmt.Sprint("n=1000&last=", page) },
	} {
		u, c := newUpstream(t, false), newClient(t)
		tags := `{"tags": ["` + strings.Repeat("v", 3<<20) + `"]}`
		sent := 0
		u.answer(func(w http.ResponseWriter, r *http.Request) bool {
			if !strings.Contains(r.URL.Path, "/tags/") {
				return false
			}
			sent++
			w.Header().Set("Link", "</v2/team/app/tags/list?"+next(sent)+`>; rel="next"`)
			_, _ = w.Write([]byte(tags))
			return true
		})
		if _, err := c.Tags(t.Context(), u.repository()); err == nil || sent > 16 {
			t.Errorf("%s: read %d times %d bytes (%v)", name, sent, len(tags), err)
		}
	}
}

func TestReferrersGoOnWhereThePageEnds(t *testing.T) {
	u, c := newUpstream(t, false), newClient(t)
	subject := digest.FromString("subject")
	u.answer(func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.Contains(r.URL.Path, "/referrers/") {
			return false
		}
		last := r.URL.Query().Get("last")
		if last == "" {
			w.Header().Set("Link", "<"+r.URL.Path+`?last=1>; rel="next"`)
		}
		_, _ = fmt.Fprintf(w, `{"manifests": [{"digest": %q}]}`, digest.FromString("referrer"+last))
		return true
	})
	got, err := c.Referrers(t.Context(), u.repository(), subject)
	if err != nil || len(got) != 2 || got[1].Digest != digest.FromString("referrer1") {
		t.Errorf("got %v (%v)", got, err)
	}
}

func TestReferrersAreFoundUnderTheirTag(t *testing.T) {
	u, c := newUpstream(t, false), newClient(t)
	referrersGet := func(answer func(w http.ResponseWriter)) {
		u.answer(func(w http.ResponseWriter, r *http.Request) bool {
			is := strings.Contains(r.URL.Path, "/referrers/")
			if is {
				answer(w)
			}
			return is
		})
	}

	referrersGet(func(w http.ResponseWriter) { w.WriteHeader(http.StatusNotFound) })
	subject, blob := u.push([]byte("content"))
	if got, err := c.Referrers(t.Context(), u.repository(), subject); err != nil || len(got) != 0 {
		t.Errorf("of nothing: %v (%v)", got, err)
	}
	signature := manifestOf(blob, fmt.Sprintf(
		`, "subject": {"mediaType": %q, "digest": %q, "size": 1}`, ociManifest, subject))
	d := u.tag(signature, "signature")
	index := fmt.Sprintf(`{"schemaVersion": 2, "mediaType": "application/vnd.oci.image.index.v1+json", "manifests": [
		{"mediaType": %q, "digest": %q, "size": %d}]}`, ociManifest, d, len(signature))
	u.send(http.MethodPut, "/v2/team/app/manifests/"+strings.Replace(subject.String(), ":", "-", 1),
		"application/vnd.oci.image.index.v1+json", []byte(index))
	for name, answer := range map[string]func(w http.ResponseWriter){
		"not found": func(w http.ResponseWriter) { w.WriteHeader(http.StatusNotFound) },
		"no method": func(w http.ResponseWriter) { w.WriteHeader(http.StatusMethodNotAllowed) },
		"an error":  func(w http.ResponseWriter) { w.WriteHeader(http.StatusInternalServerError) },
		"no route":  func(w http.ResponseWriter) { w.WriteHeader(http.StatusNotImplemented) },
		"forbidden": func(w http.ResponseWriter) { w.WriteHeader(http.StatusForbidden) },
		"a page":    func(w http.ResponseWriter) { _, _ = w.Write([]byte("<!DOCTYPE html>")) },
	} {
		referrersGet(answer)
		got, err := c.Referrers(t.Context(), u.repository(), subject)
		if err != nil || len(got) != 1 || got[0].Digest != d {
			t.Errorf("%s: got %v (%v)", name, got, err)
		}
	}
}

// Only a link with the relation next points to another page (RFC 8288).
func TestOtherLinksAreNoPages(t *testing.T) {
	u, c := newUpstream(t, false), newClient(t)
	for name, links := range map[string][]string{
		"none":     {"<https://cdn.example>; rel=preconnect", `</help>; title="next, or <last>"; rel="help"`},
		"one line": {`<https://cdn.example>; rel=preconnect, <?last=a>; title="x"; rel="Next last"`},
		"two":      {"<https://cdn.example>; rel=preconnect", "<?last=a>;rel=next"},
	} {
		u.answer(func(w http.ResponseWriter, r *http.Request) bool {
			switch {
			case !strings.Contains(r.URL.Path, "/tags/"):
				return false
			case r.URL.Query().Get("last") == "":
				w.Header()["Link"] = links
				_, _ = w.Write([]byte(`{"tags": ["a"]}`))
			default:
				_, _ = w.Write([]byte(`{"tags": ["b"]}`))
			}
			return true
		})
		want := []string{"a", "b"}
		if name == "none" {
			want = want[:1]
		}
		if got, err := c.Tags(t.Context(), u.repository()); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: got %v (%v)", name, got, err)
		}
	}
}

// Artifactory answers 403 for tags that do not exist, and GitLab takes the tag of referrers for the digest.
func TestWhatIsNoReferrer(t *testing.T) {
	u, c := newUpstream(t, false), newClient(t)
	_, blob := u.push([]byte("content"))
	child := u.tag(manifestOf(blob, ""), "amd64")
	const kind = "application/vnd.oci.image.index.v1+json"
	index := func(more string) []byte {
		return fmt.Appendf(nil, `{"schemaVersion": 2, "mediaType": %q, "manifests": [{"mediaType": %q, "digest": %q,
			"size": %d%s}]}`, kind, ociManifest, child, len(manifestOf(blob, "")), more)
	}
	image := index("") // an index whose only image declares no platform
	copied := index(`, "platform": {"os": "linux", "architecture": "amd64"}`)
	subject := digest.FromBytes(image)
	for name, answer := range map[string]func(w http.ResponseWriter){
		"forbidden": func(w http.ResponseWriter) { w.WriteHeader(http.StatusForbidden) },
		"the image itself": func(w http.ResponseWriter) {
			w.Header().Set("Docker-Content-Digest", subject.String())
			_, _ = w.Write(image)
		},
		"a copy of it": func(w http.ResponseWriter) { _, _ = w.Write(copied) },
	} {
		u.answer(func(w http.ResponseWriter, r *http.Request) bool {
			switch {
			case strings.Contains(r.URL.Path, "/referrers/"):
				w.WriteHeader(http.StatusNotFound)
			case strings.Contains(r.URL.Path, "/manifests/"):
				answer(w)
			default:
				return false
			}
			return true
		})
		if got, err := c.Referrers(t.Context(), u.repository(), subject); err != nil || len(got) > 0 {
			t.Errorf("%s: got %v (%v)", name, got, err)
		}
	}
}

// A captive portal answers every request with its login page. Blob must fail, so that the caller can try another
// source.
func TestAPageIsNoBlob(t *testing.T) {
	u, c := newUpstream(t, false), newClient(t)
	_, blob := u.push([]byte("content"))
	u.answer(func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.Contains(r.URL.Path, "/blobs/") {
			return false
		}
		_, _ = w.Write([]byte("<!DOCTYPE html>"))
		_ = http.NewResponseController(w).Flush() // so that it has no length
		return true
	})
	body, _, err := c.Blob(t.Context(), u.repository(), blob, 0, -1)
	if err == nil {
		t.Errorf("got %q", readAll(t, body))
	}
}
