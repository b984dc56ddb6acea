package replicate_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestSurplusStaysWhileDeletionIsSuspended(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := timing()
		cfg.Surplus, cfg.Backstop = time.Millisecond, 50*time.Millisecond
		c := newCluster(t, cfg, "a", "a", "b", "b")
		b := content(1, 100)
		for _, n := range c.nodes {
			n.stop()
			n.db.SuspendDeletion(errors.New("nodes disagree"))
		}
		d := c.nodes[0].pushQuietly(b)
		for _, n := range c.nodes {
			n.pushQuietly(b)
			n.start(cfg)
		}
		<-time.After(time.Second)
		if held := c.holders(d); len(held) != len(c.nodes) {
			t.Fatalf("only %v have the blob", held)
		}
		for _, n := range c.nodes {
			n.db.SuspendDeletion(nil)
		}
		eventually(t, "a copy is dropped", func() bool { return len(c.holders(d)) < len(c.nodes) })
	})
}
