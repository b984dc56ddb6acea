package imageapi

import (
	"testing"
	"time"

	imagev1 "github.com/openshift/api/image/v1"
)

// A watch costs something if it gets the event, and more if the event is large.
func TestTheCostOfARound(t *testing.T) {
	t.Parallel()
	cost := func(size int, namespaces ...string) time.Duration {
		h := newBroadcaster()
		for _, n := range namespaces {
			h.add(&watcher{namespace: n, rounds: make(chan []event, 1)}, 0)
		}
		e := event{stream: &imagev1.ImageStream{Namespace: "a"}, size: size}
		return h.cost([]event{e})
	}
	alone := cost(1000, "")
	if alone <= 0 || alone > time.Millisecond {
		t.Errorf("an event for a single watch costs %v", alone)
	}
	if others := cost(1000, "", "b", "b"); others != alone {
		t.Errorf("with two watches of another namespace it costs %v, want %v", others, alone)
	}
	if two := cost(1000, "", "a"); two <= alone {
		t.Errorf("for two watches it costs %v, not more than %v", two, alone)
	}
	if large := cost(1<<20, ""); large < 10*alone {
		t.Errorf("a megabyte costs %v, and a kilobyte %v", large, alone)
	}
}
