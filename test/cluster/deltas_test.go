//go:build cluster && upgrades

package cluster

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/mirror/delta"
	"skerry.dev/skerry/appliance/mirror/delta/deltatest"
	"skerry.dev/skerry/test/line"
	"skerry.dev/skerry/test/skerry"
)

// TestUpdatesGoBetweenVersions makes each of two releases a cache of the other. Layers come whole and without a
// complaint, unless both have the same format of deltas. The third pair shows that the test would see a delta.
func TestUpdatesGoBetweenVersions(t *testing.T) {
	t.Parallel()
	older, present := older(t), present(t)
	for name, pair := range map[string][2]release{
		"older sender": {older, present}, "older receiver": {present, older}, "both present": {present, present},
	} {
		t.Run(name, func(t *testing.T) { updateBetween(t, pair[0], pair[1]) })
	}
}

func updateBetween(t *testing.T, sender, receiver release) {
	centre := skerry.Start(t, skerry.Options{Binary: sender.path})
	ship := skerry.Start(t, skerry.Options{Binary: receiver.path})
	deltas := sender == receiver || deltaFormat(centre) == deltaFormat(ship)
	l := meteredCache(t, ship, centre)
	var asked atomic.Bool
	l.Is(func(w http.ResponseWriter, r *http.Request, centre http.Handler) {
		asked.CompareAndSwap(false, r.URL.Query().Has("old"))
		centre.ServeHTTP(w, r)
	})
	updateThrough(t, ship, centre, 1)
	before := l.Blobs()
	layer := updateThrough(t, ship, centre, 2)
	// The configuration crosses the line, too.
	crossed, size := l.Blobs()-before, int64(len(layer))
	if crossed > size+1000 || (crossed < size) != deltas || asked.Load() != deltas {
		t.Errorf("%d bytes crossed the line for a layer of %d; a delta was asked for: %t", crossed, size, asked.Load())
	}

	// After a downgrade of the centre, a ship asks for deltas until its next login.
	if deltaFormat(centre) != delta.Format {
		path := fmt.Sprint("/v2/team/app/blobs/", digest.FromBytes(layer), "?deltas=", delta.Format,
			"&old=", digest.FromBytes(deltatest.Layer(1)))
		if status, _, got := centre.Do(http.MethodGet, path, nil, nil); !bytes.Equal(got, layer) {
			t.Errorf("asked for a delta: status %d, %d bytes", status, len(got))
		}
	}
	complaint := regexp.MustCompile(`level=ERROR.*|level=WARN.*(delta|blob|layer|upstream).*|instead of a delta.*`)
	for _, s := range []*skerry.Server{ship, centre} {
		if s.Stop(); complaint.MatchString(s.Log()) {
			t.Errorf("%s logs %q", s.Options.Binary, complaint.FindAllString(s.Log(), -1))
		}
	}
}

// deltaFormat returns the format of deltas that a registry announces, or "".
func deltaFormat(s *skerry.Server) string {
	_, head, _ := s.Do(http.MethodGet, "/v2/", nil, nil)
	return head.Get("Skerry-Deltas")
}

// meteredCache makes ship a cache of centre, with a login and a budget.
func meteredCache(t *testing.T, ship, centre *skerry.Server) *line.Line {
	t.Helper()
	l, file := line.New(t, nil, centre.Client().Transport, centre.URL), filepath.Join(t.TempDir(), "objects.yaml")
	objects := line.Cache(l.Addr, "link: {monthlyBytes: 1G}") + "---\n" + line.Login(l.Addr, centre.User, centre.Password)
	if err := os.WriteFile(file, []byte(objects), 0o600); err != nil {
		t.Fatal(err)
	}
	ship.Must("apply", "-f", file, "--data", ship.Options.Data)
	return l
}

// updateThrough pushes a version to centre, and pulls it through ship. It returns the layer when ship has recorded it.
func updateThrough(t *testing.T, ship, centre *skerry.Server, version int) []byte {
	t.Helper()
	tag, layer := strconv.Itoa(version), deltatest.Layer(version)
	if err := centre.Push("team/app", tag, layer); err != nil {
		t.Fatal(err)
	}
	if err := ship.Pull("far/team/app", tag, layer); err != nil {
		t.Fatal(err)
	}
	ship.Await("the layer is recorded", func() error { // only then does a client that may push find it
		path := "/v2/far/team/app/blobs/" + digest.FromBytes(layer).String()
		if status, _, _ := ship.Do(http.MethodHead, path, nil, nil); status != http.StatusOK {
			return fmt.Errorf("status %d", status)
		}
		return nil
	})
	return layer
}
