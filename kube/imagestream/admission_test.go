package imagestream_test

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

var errDenied = errors.New("the image waits for its scan")

// A gate implements [imagestream.Admission]. While it is closed, no image leaves its repository.
type gate struct{ closed atomic.Bool }

func (g *gate) MayDeny(meta.RepoName) bool { return g.closed.Load() }
func (g *gate) Outdated(err error) bool    { return errors.Is(err, errDenied) && !g.closed.Load() }

func (g *gate) CheckCopy(from, to meta.RepoName, _ digest.Digest) error {
	if g.closed.Load() && from != to {
		return errDenied
	}
	return nil
}

func TestAPromotionWaitsUntilItsImageIsAdmitted(t *testing.T) {
	w, one := shop(t)
	two := w.push("shop/app", "other", "two")
	w.again, w.probe = time.Hour, time.Hour
	w.gate.closed.Store(true)
	w.run()
	w.watched()
	w.show(0)
	w.promote("shop/app", one, "prod/app", "v")
	w.promote("shop/app", two, "prod/app", "v")
	w.show(-1)
	w.until("the tag is unresolved", func() bool { return w.unresolved() == 1 })
	if _, err := w.HeldManifests("prod/app", false); !meta.Absent(err) {
		t.Errorf("a denied image was copied: %v", err)
	}
	w.gate.closed.Store(false)
	w.push("shop/app", "", "a change of the metadata")
	w.names("prod/app", "v", two)
}

func TestOnlyAnImportMovesAnImportedTagBehindTheGate(t *testing.T) {
	w, _ := shop(t)
	next := w.push("shop/app", "", "next")
	w.gate.closed.Store(true)
	w.with(func() { w.foreign["shop/app:up@"+next] = true })
	w.tag("shop/app", "up", next)
	w.run()
	w.until("the import, which this world lacks, has failed", func() bool { return w.unresolved() == 1 })
}
