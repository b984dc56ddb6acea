//go:build sites && upgrades

package sites_test

import (
	"path/filepath"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/test/skerry"
)

// released returns the program of a release, which make upgrades builds.
func released(t *testing.T, release string) string {
	t.Helper()
	return filepath.Join(skerry.ModuleRoot(t), "bin", "upgrade", release)
}

// upgrade restarts registries with the present version.
func upgrade(all ...*registry) {
	for _, r := range all {
		r.Stop()
		r.Options.Binary = skerry.Binary(r.t)
		r.Restart()
	}
}

func TestUpgradeOfCentreAndSitesInAnyOrder(t *testing.T) {
	t.Parallel()
	for _, first := range []string{"centre", "sites"} {
		t.Run(first, func(t *testing.T) {
			t.Parallel()
			oldest := released(t, api.OldestRelease)
			f := newReadyFleet(t, oldest, oldest)
			c := f.centre
			order := [][]*registry{{c}, {f.ship, f.mine}}
			if first == "sites" {
				order[0], order[1] = order[1], order[0]
			}

			upgrade(order[0]...)
			c.Must("key", "rotate", "centre")
			mixed := c.attach("arm64", "mixed")
			f.delivers("", mixed)
			c.hasHealth("mine", "Ready", "no problems")

			upgrade(order[1]...)
			f.delivers("", mixed, c.attach("1", "new"))
			c.awaitKey("centre", "InUse")
		})
	}
}

func TestUpgradeOfTheCentreNamesOldSitesAndKeepsTheirImages(t *testing.T) {
	t.Parallel()
	old := released(t, "1.10.0")
	f := newReadyFleet(t, old, old)
	c := f.centre
	signature := c.attach("1", "before")
	f.delivers("", signature)

	upgrade(c)
	f.delivers("does not support", signature)
	c.prints("SitesTooOld", "status")
	c.prints("may keep the image: mine", "block", "--dry-run", "team/app:1")

	upgrade(f.ship, f.mine)
	f.delivers("", signature)
}
