package replicate_test

import (
	"fmt"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/storage/replicate"
)

func TestGroupsShowTheOnlyCopiesUntilTheyAreReplicated(t *testing.T) {
	t.Parallel()
	cfg := replicate.Config{SoftPatience: time.Hour}
	c := newCluster(t, cfg, "", "")
	first, second := c.nodes[0], c.nodes[1]
	second.stop()
	are := func(want string) {
		t.Helper()
		eventually(t, "the groups are "+want, func() bool {
			groups, err := first.Groups(t.Context())
			return err == nil && fmt.Sprint(groups) == want
		})
	}
	are("[]")
	first.pushQuietly(content(1, 100))
	first.pushQuietly(content(2, 100))
	c.young.Store(true)
	first.pushQuietly(content(3, 100)) // its push still runs
	are("[{[1] 2}]")
	second.start(cfg)
	are("[{[1 2] 3}]")
}
