// Package early acts before the large libraries are initialized, which is most of the time of a short command (ADR 127).
//
// Go initializes a package once its imports are initialized. The clients for Kubernetes and for the object stores need
// net/http, which comes late. So this package must not import it, not even indirectly.
package early

import (
	"os"
	"runtime"
	"runtime/debug"

	"skerry.dev/skerry/appliance/mirror/delta/child"
)

func init() { //nolint:gochecknoinits // main would be too late
	if len(os.Args) > 1 && os.Args[1] == child.Command {
		os.Exit(child.Main(os.Args[2:]))
	}
	if os.Getenv("GOGC") == "" {
		delayFirstCollection()
	}
}

// startPercent moves the first garbage collection from a heap of 4 MiB to one of 20 MiB. Most commands end before it.
const startPercent = 500

// delayFirstCollection sets startPercent until the first collection. A percentage that was set meanwhile stays.
func delayFirstCollection() {
	usual := debug.SetGCPercent(startPercent)
	// A smaller value could share its memory with one that lives.
	runtime.SetFinalizer(new([32]byte), func(*[32]byte) {
		if current := debug.SetGCPercent(usual); current != startPercent {
			debug.SetGCPercent(current)
		}
	})
}
