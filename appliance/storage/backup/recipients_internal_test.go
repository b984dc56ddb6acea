package backup

import (
	"context"
	"fmt"
	"maps"
	mathrand "math/rand/v2"
	"slices"
	"testing"

	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/meta"
)

// A fleet is nodes that share their metadata.
type fleet struct {
	t       *testing.T
	secrets map[string][]byte
	nodes   map[string]*Keeper
}

// start starts a node with a setting. A node that is no member gets a new disk.
func (f *fleet) start(name string, setting ...string) {
	live := new(config.Live)
	live.Set(config.Config{Backup: config.Backup{Recipients: setting}})
	source := Source{Node: name, Log: quiet()}
	if before := f.nodes[name]; before != nil {
		source = before.cfg.Source
	} else {
		source.Dir = must(datadir.Open(f.t.TempDir()))
		f.t.Cleanup(func() { _ = source.Dir.Close() })
	}
	f.nodes[name] = newKeeper(Config{Source: source, Live: live}, keeperDeps{
		share: func(_ context.Context, name string, value []byte) error {
			f.secrets[name] = value
			return nil
		},
		shared:      func(name string) ([]byte, error) { return f.secrets[name], nil },
		sharedNames: func(string) ([]string, error) { return slices.Sorted(maps.Keys(f.secrets)), nil },
		others: func() (all []meta.Node) {
			for other := range f.nodes {
				if other != name {
					all = append(all, meta.Node{Name: other})
				}
			}
			return all
		},
	})
}

// In the model, backups are encrypted while a node has a key. If the last such node goes, or loses the setting, they
// stay encrypted until an operator sets none.
func TestOnlyAnOperatorEndsTheEncryption(t *testing.T) {
	t.Parallel()
	const key = "age139em2rm2gn5wdn0a0dsth3qah4eunrms4kk86765kwjdfyjpvcxq3254r5"
	random := mathrand.New(mathrand.NewPCG(1, 2))
	f := &fleet{t, map[string][]byte{}, map[string]*Keeper{}}
	keyed, kept := map[string]bool{}, false
	for step := range 300 {
		name := fmt.Sprint("n", random.IntN(3))
		switch random.IntN(6) {
		case 0:
			f.start(name, key)
			keyed[name], kept = true, false
		case 1:
			f.start(name)
			kept = kept || keyed[name] && len(keyed) == 1
			delete(keyed, name)
		case 2: // none is removed again at once
			f.start(name, config.NoRecipients)
			f.settle()
			f.start(name)
			delete(keyed, name)
			kept = false
		case 3, 4: // a removal
			delete(f.nodes, name)
			kept = kept || keyed[name] && len(keyed) == 1
			delete(keyed, name)
		case 5: // a restore, perhaps with the name of a former node
			clear(f.nodes)
			kept = kept || len(keyed) > 0
			clear(keyed)
			f.start(name)
		}
		f.settle()
		for name, k := range f.nodes {
			if got := must(k.recipients()); got.Empty() == (kept || len(keyed) > 0) {
				t.Fatalf("step %d: %s encrypts to %q; the nodes %v have a key, and one is kept: %t",
					step, name, got.Names(), keyed, kept)
			}
		}
	}
}

func (f *fleet) settle() {
	for _, name := range slices.Sorted(maps.Keys(f.nodes)) {
		k := f.nodes[name]
		if err := k.shareRecipients(f.t.Context(), k.cfg.Live.Now().Backup); err != nil {
			f.t.Fatal(err)
		}
	}
}
