package files

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/fileset"
)

// The directory grows mostly at its end, so that its parts must also be joined.
func TestPartsStayFewAndSmallWhileADirectoryGrows(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	m := merger{stored: map[digest.Digest][]fileLayer{}}
	parts, ranges := []part{{}}, fileset.Parts{{}}
	var model []string
	for step := range 900 {
		name := fmt.Sprintf("%04d", min(step, random.IntN(5*step+1)))
		model = append(model, name)
		at := ranges.Holding(name)
		layers := slices.Concat(m.stored[parts[at].Digest], []fileLayer{{name: name, bytes: 60 << 10}})
		slices.SortFunc(layers, func(a, b fileLayer) int { return strings.Compare(a.name, b.name) })
		parts[at] = newPart(layers)
		var err error
		if parts, err = m.balance(t.Context(), parts); err != nil {
			t.Fatal(err)
		}
		written := 0
		ranges = nil
		for i, p := range parts {
			if p.Digest == "" {
				p.Digest = digest.Digest(fmt.Sprint(step, i))
				m.stored[p.Digest] = p.layers
				written += p.bytes
			}
			parts[i] = part{Part: p.Part, bytes: p.bytes}
			ranges = append(ranges, p.Part)
		}
		if len(parts) > fileset.PartsMax || written > max(1<<20, sizeOf(parts)/16) {
			t.Fatalf("step %d: %d parts, %d bytes written", step, len(parts), written)
		}
	}
	var found []string
	for i, p := range parts {
		for _, l := range m.stored[p.Digest] {
			if ranges.Holding(l.name) == i {
				found = append(found, l.name)
			}
		}
	}
	slices.Sort(model)
	if !slices.Equal(found, model) || len(parts) != fileset.PartsMax {
		t.Errorf("%d of %d files are found in %d parts", len(found), len(model), len(parts))
	}
}
