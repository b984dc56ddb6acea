package kubernetes

import (
	"context"
	"testing"

	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/kube/disruption"
	"skerry.dev/skerry/kube/standby"
)

type eventCounter struct {
	disruption.API
	events int
}

func (c *eventCounter) WarnPod(context.Context, string, string) error {
	c.events++
	return nil
}

func TestOnlyAStandbySilencesAHeldPod(t *testing.T) {
	for state, want := range map[error]int{nil: 1, kube.ErrUnavailable: 1, standby.ErrStandby: 0} {
		var cluster eventCounter
		pods := quietInStandby{&cluster, func(context.Context) error { return state }}
		if err := pods.WarnPod(t.Context(), "PodHeld", "it has the only copy"); err != nil || cluster.events != want {
			t.Errorf("state %v: %d events (%v), want %d", state, cluster.events, err, want)
		}
	}
}
