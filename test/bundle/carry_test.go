//go:build bundle

package bundle

import (
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"
)

const (
	// kills is how often each command is interrupted.
	kills = 6
	// lostMax is how much may be read or sent again for each: what was on its way, and blobs that are so small
	// that they begin anew.
	lostMax = 100 * mib
)

// The layers of a large image, and of the next one, which has most of them, too.
var (
	whole = []layer{{1, 1400}, {2, 700}, {3, 500}, {4, 300}, {5, 40}, {6, 40}, {7, 40}, {8, 40}}
	next  = append(whole[:2:2], layer{9, 300}, layer{10, 5})
)

func size(layers []layer) (bytes int64) {
	for _, l := range layers {
		bytes += l.size * mib
	}
	return bytes
}

// TestGigabytesSurviveKills carries an image of 3 GB, then what is new in the next one. Each command is killed again
// and again, and so is the registry that is loaded into, once with the files at hand and once over the network.
func TestGigabytesSurviveKills(t *testing.T) {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	near, far, remote := newSite(t), newSite(t), newSite(t)
	disk := filepath.Join(t.TempDir(), "disk")
	near.push("team/model", "1", whole...)

	within := func(s *site, what string, want int64, work func()) {
		t.Helper()
		before := s.wrote()
		work()
		moved := s.wrote() - before
		t.Logf("%s: %d MiB moved for %d", what, moved/mib, want/mib)
		if moved > want+kills*lostMax {
			t.Errorf("%s: that is too much", what)
		}
	}
	create := []string{"bundle", "create", disk, "team/model:1", "--split", "1GiB"}
	within(near, "create", size(whole), func() { near.stubborn(random, kills, false, create...) })
	near.run("bundle", "verify", disk)
	load := []string{"bundle", "load", disk}
	within(far, "load", size(whole), func() { far.stubborn(random, kills, true, load...) })
	within(remote, "load over the network", size(whole), func() {
		remote.stubborn(random, kills, true, append(load, "--server", remote.URL)...)
	})

	have, delta := filepath.Join(t.TempDir(), "have.json"), filepath.Join(t.TempDir(), "delta")
	near.push("team/model", "2", next...)
	for _, s := range []*site{far, remote} {
		s.has("team/model", "1")
		s.run("bundle", "have", have)
	}
	within(near, "create a delta", size(next[2:]), func() {
		near.run("bundle", "create", delta, "team/model:2", "--base", have)
	})
	for _, s := range []*site{far, remote} {
		within(s, "load a delta", size(next[2:]), func() { s.run("bundle", "load", delta) })
		s.has("team/model", "2")
		if words := s.run("scrub"); strings.Contains(words, "Corrupt") {
			t.Error(words)
		}
		s.Stop()
		if words := s.run("check"); !strings.HasPrefix(words, "0 problems") {
			t.Error(words)
		}
	}
}
