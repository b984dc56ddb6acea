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
	// overwritesMax is how often an upload sets a tag whose registry ignores conditions. Two uploads with different
	// bytes for one name can overwrite each other without end.
	overwritesMax = 8
	// settleMin is the least time that concurrent uploads get to finish on such a registry.
	settleMin = 2 * time.Second
)

// commit adds the files to the tag. An older node lets a concurrent upload overwrite them. With such a node, commit
// waits for those uploads, reads the tag again, and adds the files again if they are gone.
func (m merger) commit(ctx context.Context, files fileset.Set, report *Report) error {
	for range overwritesMax {
		began := time.Now()
		d, checked, err := m.setTag(ctx, files)
		report.Digest = d
		if err != nil || checked {
			return err
		}
		settle := max(settleMin, 2*time.Since(began)) // the others are about as slow as this upload
		if !wait.For(ctx, settle+mathrand.N(settle)) {
			return ctx.Err()
		}
		kept, err := m.tagHas(ctx, files)
		if err != nil {
			return fmt.Errorf("check that %s:%s still has the files: %w", m.Repository, m.Tag, err)
		}
		if kept {
			report.Notes = append(report.Notes, "the tag has the files now, but a slow concurrent upload can still "+
				"remove them; upgrade all nodes of the registry to 1.2.0, or run one upload at a time")
			return nil
		}
	}
	return m.contended()
}

// setTag pushes the content of the tag with the files. If the registry reports that another client has changed the tag
// in between, it merges again. checked is false if the registry cannot report that.
func (m merger) setTag(ctx context.Context, files fileset.Set) (d digest.Digest, checked bool, err error) {
	pause := pauseMin
	for range racesMax {
		r, err := m.merge(ctx, files)
		if err != nil {
			return "", false, err
		}
		if checked, err := m.push(ctx, r); !bundle.TagChanged(err) {
			return digest.FromBytes(r.top), checked, err
		}
		if !wait.For(ctx, mathrand.N(pause)) {
			return "", false, ctx.Err()
		}
		pause = min(2*pause, pauseMax)
	}
	return "", false, m.contended()
}

// tagHas reports whether adding the files would leave the tag as it is.
func (m merger) tagHas(ctx context.Context, files fileset.Set) (bool, error) {
	m.Replace = false // the files of later uploads must stay
	r, err := m.merge(ctx, files)
	return digest.FromBytes(r.top) == r.was, err
}

func (m merger) contended() error {
	return fmt.Errorf("other clients keep changing %s:%s, so the files were not added; run the command again",
		m.Repository, m.Tag)
}
