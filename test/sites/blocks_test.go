//go:build sites

package sites_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"skerry.dev/skerry/test/skerry"
)

func TestABlockNamesTheSitesUntilTheyRemoveTheImage(t *testing.T) {
	t.Parallel()
	c := start(t, skerry.Options{})
	c.push("team/app:1=bad")
	c.site("ship")
	buoy := c.site("buoy")
	c.Must("rollout", "create", "base", "team/app")
	shows := func(pattern string) {
		c.Await(pattern, func() error {
			if out := c.Must("block", "team/app:1", "--dry-run"); !regexp.MustCompile(pattern).MatchString(out) {
				return fmt.Errorf("the dry run shows:\n%s", out)
			}
			return nil
		})
	}
	shows(`(?s)rollout base.*\nbuoy +\S+ +yes .*\nship +\S+ +yes `)
	buoy.Stop()

	out := c.Must("block", "team/app:1", "--reason", "backdoor", "--yes")
	withdraw := regexp.MustCompile(`rollout withdraw team/app@\S+`).FindString(out)
	if withdraw == "" {
		t.Fatalf("the block does not say how to remove the image:\n%s", out)
	}
	c.Must(strings.Fields(withdraw)...)
	shows(`not confirmed its removal. See:\n +skerry site show buoy\n$`)
	buoy.Restart()
	shows(`already blocked.\n$`)
	buoy.says(1, "there is no", "show", "team/app:1")
}
