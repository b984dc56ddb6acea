// Package collector delays the first garbage collection (ADR 127).
//
// It must be initialized before the libraries compile their regular expressions, which would start that collection. So
// it imports nothing that needs package strings, for which regexp waits.
package collector

import (
	"os"
	"runtime"
	_ "unsafe" // for go:linkname
)

// setPercent is SetGCPercent of runtime/debug, which needs strings. If Go renames it, the program does not link.
//
//go:linkname setPercent runtime/debug.setGCPercent
func setPercent(percent int32) int32

func init() { //nolint:gochecknoinits // main would be too late
	if os.Getenv("GOGC") == "" {
		delayFirstCollection()
	}
}

// startPercent moves the first garbage collection from a heap of 4 MiB to one of 20 MiB. Most commands end before it.
const startPercent = 500

// delayFirstCollection sets startPercent until the first collection. A percentage that was set meanwhile stays.
func delayFirstCollection() {
	usual := setPercent(startPercent)
	// A smaller value could share its memory with one that lives.
	runtime.SetFinalizer(new([32]byte), func(*[32]byte) {
		if current := setPercent(usual); current != startPercent {
			setPercent(current)
		}
	})
}
