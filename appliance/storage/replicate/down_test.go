package replicate_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/storage/replicate"
)

func TestAPushDoesNotWaitForANodeThatIsDown(t *testing.T) {
	t.Parallel()
	var other *node
	cfg := timing()
	cfg.Patience = time.Hour
	cfg.Refresh = func(context.Context) { other.set(func() { other.cond.Down = other.down }) }
	c := newCluster(t, cfg, "", "")
	other = c.nodes[1]
	other.stop()
	other.set(func() { other.down, other.cond.Down = true, true })
	push := func(seed uint64) error {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err := c.nodes[0].Wait(ctx, []digest.Digest{c.nodes[0].pushQuietly(content(seed, 100))})
		return err
	}
	if err := push(1); !errors.Is(err, replicate.ErrCopies) {
		t.Errorf("got %v, want too few copies", err)
	}
	other.start(cfg)
	other.set(func() { other.down = false })
	if err := push(2); err != nil {
		t.Errorf("the node is back, but was not polled yet: %v", err)
	}
}
