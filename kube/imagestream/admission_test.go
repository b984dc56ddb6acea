package imagestream_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

var errDenied = errors.New("the image waits for its scan")

// A gate implements [imagestream.Admission]. While it is closed, no image leaves its repository.
// While it guards, no tag moves.
type gate struct{ closed, guards atomic.Bool }

func (g *gate) mayTag(context.Context, meta.RepoName, meta.RepoName, meta.Tag, digest.Digest) error {
	if g.guards.Load() {
		return errDenied
	}
	return nil
}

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
	if _, err := w.StoredManifests("prod/app", false); !meta.Absent(err) {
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

func TestATagFollowsOnlyIfItsRepositoryAllowsIt(t *testing.T) {
	for name, forbid := range map[string]func(*world){
		"gate or policy": func(w *world) { w.gate.guards.Store(true) },
		"immutable": func(w *world) {
			if err := w.SetTagRules(t.Context(), []meta.TagRule{{Repositories: "prod/*", Tags: "*"}}, ""); err != nil {
				w.t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			w, one := shop(t)
			two := w.push("shop/app", "other", "two")
			w.run()
			w.watched()
			w.promote("shop/app", one, "prod/app", "v")
			w.names("prod/app", "v", one)
			forbid(w)
			w.promote("shop/app", two, "prod/app", "v")
			w.until("the tag is unresolved", func() bool { return w.unresolved() == 1 })
			w.names("prod/app", "v", one)
		})
	}
}
