package files

import (
	"context"
	"fmt"
	mathrand "math/rand/v2"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/fileset"
	"skerry.dev/skerry/appliance/wait"
)

const (
	// racesMax is how often an upload merges again. Each lost race means that another client has succeeded.
	racesMax = 200
	// The random pause after a lost race doubles within these limits.
	pauseMin, pauseMax = 20 * time.Millisecond, 2 * time.Second
)

// commit pushes the content of the tag with the files, and returns its digest. If another client has changed the tag in
// between, commit merges again.
func (m merger) commit(ctx context.Context, files fileset.Set) (digest.Digest, error) {
	pause := pauseMin
	for range racesMax {
		r, err := m.merge(ctx, files)
		if err != nil {
			return "", err
		}
		if err := m.push(ctx, r); !bundle.TagChanged(err) {
			return digest.FromBytes(r.top), err
		}
		if !wait.For(ctx, mathrand.N(pause)) {
			return "", ctx.Err()
		}
		pause = min(2*pause, pauseMax)
	}
	return "", fmt.Errorf("other clients keep changing %s:%s, so the files were not added; run the command again",
		m.Repository, m.Tag)
}
