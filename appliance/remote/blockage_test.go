package remote_test

import (
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/wait"
)

func TestAFirewallIsAnOutageUntilContentArrives(t *testing.T) {
	page := func(status int) answer { return says(status, "<html>blocked</html>", "Content-Type", "text/html") }
	for name, c := range map[string]struct {
		blocks string // a part of the URL
		with   answer
	}{
		"download, page":    {"cdn.test", page(http.StatusForbidden)},
		"download, 200":     {"cdn.test", page(http.StatusOK)},
		"download, refused": {"cdn.test", fails(&net.OpError{Op: "dial", Err: syscall.ECONNREFUSED})},
		"download, no name": {"cdn.test", fails(&net.DNSError{IsNotFound: true})},
		"registry":          {"r.test", says(http.StatusForbidden, "blocked")},
		"token service":     {"/token", page(http.StatusForbidden)},
		"manifests":         {"/manifests/", page(http.StatusForbidden)},
	} {
		var open atomic.Bool
		f := &fake{first: func(r *http.Request) answer {
			if !open.Load() && strings.Contains(r.URL.String(), c.blocks) {
				return c.with
			}
			if strings.Contains(r.URL.Path, "/blobs/") {
				return says(http.StatusTemporaryRedirect, "", "Location", "https://cdn.test/layer")
			}
			return nil
		}}
		withFake(t, name, f, func(t *testing.T, client *remote.Client, r remote.Repository) {
			if body, _, err := client.Blob(t.Context(), r, digest.FromString("layer"), 0, -1); err == nil {
				_ = body.Close()
			}
			_, _, _ = client.Tagged(t.Context(), r, "1") // the outage has the error
			for _, want := range []bool{true, false} {
				wait.For(t.Context(), time.Hour)
				client.Probe(t.Context(), "r.test")
				o, failing := client.Outage("r.test")
				if failing != want || o.Refused || want && c.blocks == "cdn.test" && !strings.Contains(o.Error, c.blocks) {
					t.Errorf("outage %+v, want %t", o, want)
				}
				open.Store(true)
			}
		})
	}
}

func TestAWebPageForAMistypedNameIsNoOutage(t *testing.T) {
	for name, c := range map[string]struct {
		blocks, pulls string
		failing       bool
	}{
		"repositories":        {"typo/manifests", "app:1 a-typo:1 b-typo:1 c-typo:1", false},
		"tag":                 {"typo", "app:1 app:typo", false},
		"token":               {"typo", "app:1 typo:1", false},
		"first pull":          {"typo/manifests", "typo:1 typo:1 typo:1", false},
		"firewall":            {"/manifests/", "app:1 new:1", true},
		"firewall at a start": {"/manifests/", "a:1 b:1 c:1", true},
	} {
		var image string
		f := &fake{first: func(r *http.Request) answer {
			if image != "app:1" && strings.Contains(r.URL.String(), c.blocks) {
				return says(http.StatusForbidden, "<html>no</html>", "Content-Type", "text/html")
			}
			return nil
		}}
		withFake(t, name, f, func(t *testing.T, client *remote.Client, r remote.Repository) {
			for image = range strings.FieldsSeq(c.pulls) {
				var tag string
				r.Name, tag, _ = strings.Cut("r.test/team/"+image, ":")
				_, _, _ = client.Tagged(t.Context(), r, tag) // the outage has the error
			}
			if o, failing := client.Outage("r.test"); failing != c.failing {
				t.Errorf("outage %+v, want %t", o, c.failing)
			}
		})
	}
}
