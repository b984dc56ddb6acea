package replicate_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

func TestTheBarrierCatchesUpBeforeItRejectsBlobsWithoutAHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, timing(), "a", "b", "c")
		first, late := c.nodes[0], c.nodes[1]
		synctest.Wait()
		push := func() []digest.Digest {
			return []digest.Digest{first.pushQuietly(content(1, 5000)), first.pushQuietly(content(2, 5000))}
		}
		if _, err := first.meta.DropHolder(t.Context(), first.id, push(), meta.Lost{}); err != nil {
			t.Fatal(err)
		}

		late.fallBehind()
		ds := push()
		if degraded, err := late.Wait(t.Context(), ds); err != nil || degraded {
			t.Fatalf("barrier: degraded %t, %v", degraded, err)
		}
		for _, d := range ds {
			if got := c.disks(d); len(got) < 2 {
				t.Errorf("after the barrier only %v have %s", got, d)
			}
		}
	})
}

func TestAWaitingManifestOutlastsARestartThatCostsTheQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := (&network{rate: 2 * mib}).cluster(t, 2)
		d := c.nodes[0].push(content(1, 32*mib))
		<-time.After(2 * time.Second) // the first poll must see the copy advance
		result := make(chan error, 1)
		go func() { result <- c.nodes[0].manifest(d, 0) }()

		<-time.After(5 * time.Second)
		c.leaderless.Store(true)
		c.nodes[1].stop()
		<-time.After(8 * time.Second)
		c.nodes[1].start(timing())
		c.leaderless.Store(false)
		c.check(<-result)
	})
}

func TestAManifestDoesNotWaitForALeaderForever(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, timing(), "", "")
		c.nodes[1].stop()
		c.nodes[1].set(func() { c.nodes[1].down = true })
		c.leaderless.Store(true)
		ctx, cancel := context.WithTimeout(t.Context(), 25*time.Second)
		defer cancel()
		_, err := c.nodes[0].Wait(ctx, []digest.Digest{c.nodes[0].pushQuietly(content(1, 100))})
		if !errors.Is(err, meta.ErrUnavailable) || ctx.Err() != nil {
			t.Errorf("got %v", err)
		}
	})
}
