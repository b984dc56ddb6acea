// Package early acts before the large libraries are initialized, which takes most of a short command (ADR 127).
//
// Go initializes a package once its imports are initialized. The clients for Kubernetes and for the object stores need
// net/http, which comes late. So this package must not import it, not even indirectly.
package early

import (
	"os"

	_ "skerry.dev/skerry/appliance/cli/early/collector" // acts even earlier
	"skerry.dev/skerry/appliance/mirror/delta/child"
)

func init() { //nolint:gochecknoinits // main would be too late
	if len(os.Args) > 1 && os.Args[1] == child.Command {
		os.Exit(child.Main(os.Args[2:]))
	}
}
