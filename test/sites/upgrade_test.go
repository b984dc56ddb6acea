//go:build sites && (older || upgrades)

package sites_test

import "skerry.dev/skerry/test/skerry"

// upgrade restarts registries with the present version.
func upgrade(all ...*registry) {
	for _, r := range all {
		r.Stop()
		r.Options.Binary = skerry.Binary(r.t)
		r.Restart()
	}
}
