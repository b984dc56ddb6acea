package imageset_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/airgap/imageset"
)

// A chartMaze has an index with one link. It redirects from there along hops, and records the requests.
type chartMaze struct {
	link, digest string
	archive      string
	hops         []string
	provenance   int // the status
	seen         []string
}

func (m *chartMaze) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	switch {
	case strings.HasSuffix(r.URL.Path, "/index.yaml"):
		_, _ = fmt.Fprintf(w, `{"entries": {"app": [{"version": "v1.0.0", "description": "\ud83d\ude00", "urls": [%q], `+
			`"digest": %q}]}}`, m.link, m.digest)
		return w.Result(), nil
	case strings.HasSuffix(r.URL.Path+r.URL.RawQuery, ".prov"), strings.HasSuffix(r.URL.Path, ".prov"):
		w.WriteHeader(m.provenance)
		return w.Result(), nil
	case len(m.hops) > 0:
		w.Header().Set("Location", m.hops[0])
		w.WriteHeader(http.StatusFound)
		m.hops = m.hops[1:]
	default:
		_, _ = w.WriteString(m.archive)
	}
	at := *r.URL
	at.User = nil
	_, password, _ := r.BasicAuth()
	m.seen = append(m.seen, strings.TrimSpace(at.String()+" "+password+r.Referer()))
	return w.Result(), nil
}

func TestCredentialsGoToTheirOriginAlone(t *testing.T) {
	const home = "https://ann:pw@c.test/a%2Fb?k=1"
	for _, c := range []struct{ url, links, want string }{
		{home, "x.tgz", "https://c.test/a%2Fb/x.tgz?k=1 pw"},
		{home, "../x.tgz?own", "https://c.test/x.tgz?k=1 pw"},
		{home, "https://C.test.:443/x.tgz", "https://C.test.:443/x.tgz?k=1 pw"},
		{home, "//o.test/x.tgz", "https://o.test/x.tgz"},
		{home, "http://c.test/x.tgz", "http://c.test/x.tgz"},
		{home, "x.tgz https://c.test/y", "https://c.test/y pw"},
		{home, "x.tgz https://c.test:8443/y", "https://c.test:8443/y"},
		{home, "x.tgz https://sub.c.test/y", "https://sub.c.test/y"},
		{home, "x.tgz http://c.test/y", "http://c.test/y"},
		{home, "x.tgz https://o.test/y /z", "https://o.test/z"},
		{home, "https://o.test/x.tgz https://c.test:443/y", "https://c.test:443/y pw"},
		{"http://ann:pw@c.test", "x.tgz https://c.test/y", "https://c.test/y pw"},
		{"http://ann:pw@c.test:81", "x.tgz https://c.test/y", "https://c.test/y"},
		{"https://c.test/repo@main/index.yaml", "get?id=1", "https://c.test/repo@main/get?id=1"},
	} {
		links := strings.Fields(c.links)
		m := &chartMaze{link: links[0], hops: links[1:], digest: digest.FromString("other").String()}
		_, err := m.resolve(t, c.url)
		if !strings.Contains(fmt.Sprint(err), "does not match its digest") || m.seen[len(m.seen)-1] != c.want {
			t.Errorf("%s, then %s: %q, %v; want %s", c.url, c.links, m.seen, err, c.want)
		}
	}
}

func (m *chartMaze) resolve(t *testing.T, url string, insecure ...string) (*imageset.Set, error) {
	f, err := imageset.Parse(withRepository(url, "{name: app}"))
	if err != nil {
		return nil, err
	}
	f.Updates = imageset.Updates{HTTP: &http.Client{Transport: m}, Insecure: insecure}
	return f.Images(t.Context(), nil)
}

func TestPlainHTTPNeedsADigestOrTheFlag(t *testing.T) {
	for _, links := range [][]string{{"http://o.test/x.tgz"}, {"x.tgz", "http://o.test/x.tgz"}} {
		m := &chartMaze{link: links[0], hops: links[1:], provenance: http.StatusNotFound}
		if _, err := m.resolve(t, "https://c.test"); !strings.Contains(fmt.Sprint(err), "--insecure o.test") {
			t.Errorf("%s: %v", links, err)
		}
		m.hops = links[1:]
		if _, err := m.resolve(t, "https://c.test", "o.test"); m.seen[len(m.seen)-1] != "http://o.test/x.tgz" {
			t.Errorf("%s with the flag: %q, %v", links, m.seen, err)
		}
	}
}

func TestAChartSaysWhatTheFarSideMustKnow(t *testing.T) {
	t.Chdir(t.TempDir())
	writeApp(t, "v1.0.0")
	for status, notes := range map[int]int{http.StatusForbidden: 0, http.StatusUnauthorized: 1} {
		m := &chartMaze{link: "x.tgz", archive: pack(t, "app"), provenance: status}
		m.digest = strings.ToUpper(digest.FromString(m.archive).Encoded())
		s, err := m.resolve(t, "https://c.test")
		if err != nil || len(s.Notes) != notes || !strings.Contains(s.Made[0].Remark, "--version v1.0.0") {
			t.Errorf("%d for the provenance: %+v, %v", status, s, err)
		}
	}
}
