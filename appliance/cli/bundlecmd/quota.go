package bundlecmd

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/appliance/remote"
)

// rateLimitNotes returns the advice for a bundle that has failed or lacks images. It returns nil unless a registry
// still limits the rate. cache may be nil.
func rateLimitNotes(client *remote.Client, cache *bundle.ManifestCache) (notes []string) {
	limits := client.RateLimits()
	for _, host := range slices.Sorted(maps.Keys(limits)) {
		notes = append(notes, fmt.Sprintf("the rate limit of %s is reached. %s", remote.DisplayName(host),
			whenToRepeat(limits[host])))
	}
	const (
		repeats = "the next bundle downloads the same manifests again, and may get no further"
		remedy  = "set XDG_CACHE_HOME to a writable directory"
	)
	switch {
	case len(notes) == 0:
		return nil
	case cache == nil:
		return append(notes, fmt.Sprintf("%s, because this user has no cache directory; %s", repeats, remedy))
	case cache.Err() != nil:
		return append(notes, fmt.Sprintf("%s: %v; %s", repeats, cache.Err(), remedy))
	}
	return append(notes, "keep "+cache.Dir+", so that the next bundle reuses the downloaded manifests and gets further")
}

// whenToRepeat returns the advice for a rate limit that ends at renewal. The zero Time means that the end is unknown.
func whenToRepeat(renewal time.Time) string {
	if renewal.IsZero() {
		return "Create the next bundle later. The registry gives no time; Docker Hub, for example, needs up to 6 hours."
	}
	const roundUp = time.Minute - time.Nanosecond
	left := max(time.Until(renewal)+roundUp, time.Minute).Truncate(time.Minute)
	return fmt.Sprintf("Create the next bundle in %s, after %s.", human.Duration(left),
		renewal.Add(roundUp).Format("2006-01-02 15:04 MST"))
}
