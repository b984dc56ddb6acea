package server

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestLoadIsBusyWhileRequestsFillTheTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l loadMeter
		is := func(want bool, when string) {
			t.Helper()
			if l.Busy() != want {
				t.Errorf("busy %s: %t", when, !want)
			}
		}
		is(false, "at first")
		for range 40 { // one after the other
			time.Sleep(10 * time.Millisecond) //nolint:forbidigo // of a bubble
			l.add(10 * time.Millisecond)
			is(false, "with one client")
		}
		time.Sleep(time.Hour) //nolint:forbidigo // of a bubble
		for range 5 {         // four at once
			time.Sleep(10 * time.Millisecond) //nolint:forbidigo // of a bubble
			l.add(40 * time.Millisecond)
		}
		is(true, "as soon as requests filled the time")
		time.Sleep(busyFor) //nolint:forbidigo // of a bubble
		is(true, "right after")
		time.Sleep(busyFor) //nolint:forbidigo // of a bubble
		is(false, "later")
	})
}
