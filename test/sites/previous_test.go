//go:build sites && older

package sites_test

import (
	"path/filepath"
	"testing"
	"time"

	"skerry.dev/skerry/test/skerry"
)

// withoutHealth returns the program of release 1.10.0, which make sites-older builds.
func withoutHealth(t *testing.T) string {
	t.Helper()
	return filepath.Join(skerry.ModuleRoot(t), "bin", "upgrade", "1.10.0")
}

func TestOlderSitesHaveAnUnknownHealth(t *testing.T) {
	t.Parallel()
	f := newReadyFleet(t, "", withoutHealth(t))
	c := f.centre
	c.hasHealth("mine", "Ready", "unknown")
	c.hasHealth("ship", "Ready", "unknown")
	c.prints("All is well(?s:.*)SitesUnchecked", "status")

	upgrade(f.ship, f.mine)
	f.delivers("")
	c.hasHealth("mine", "Ready", "no problems")
	c.hasHealth("ship", "Ready", "no problems")
}

func TestOlderCentreShowsASiteWithoutPullsAndLosesItsHealth(t *testing.T) {
	t.Parallel()
	f := newReadyFleet(t, withoutHealth(t), "")
	c := f.centre
	f.ship.restartWithCertificate(-time.Hour)
	c.await("ship", "Failed", "no machine can pull")

	upgrade(c)
	c.hasHealth("ship", "Failed", "critical")
	c.hasHealth("mine", "Ready", "unknown")
	f.carry()
	c.hasHealth("mine", "Ready", "no problems")

	c.Stop()
	c.Options.Binary = withoutHealth(t)
	c.Restart()
	c.await("mine", "Ready", "")
}

func TestOlderNodeOfACentreForwardsNoHealth(t *testing.T) {
	t.Parallel()
	c := start(t, skerry.Options{})
	old := c.grow("two", "three")[1]
	old.Stop()
	old.Options.Binary = withoutHealth(t)
	old.Restart()
	ship := start(t, skerry.Options{})
	ship.Must("site", "join", old.URL, c.token("add", "ship", "--every", "1s"))
	c.hasHealth("ship", "Ready", "unknown")
	c.prints("SitesUnchecked", "status")

	upgrade(old)
	c.hasHealth("ship", "Ready", "no problems")
}
