package webhook

import (
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/kube/resource"
)

func TestOnlyAHealthThatLastsIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var degraded []resource.Condition
		h := healthWatcher{
			conditions: func() ([]resource.Condition, error) { return degraded, nil },
			settles:    config.Defaults().HealthTime,
		}
		reported := "nothing"
		for _, step := range []struct {
			reason string
			lasts  time.Duration
			want   string
		}{
			{"", 20 * time.Second, ""},
			{"Restart", 14 * time.Second, ""},
			{"", 14 * time.Second, ""},
			{"Disk", 30 * time.Second, "Disk"},
			{"", 14 * time.Second, "Disk"},
			{"", 14 * time.Second, ""},
		} {
			if degraded = nil; step.reason != "" {
				degraded = []resource.Condition{{Type: "Degraded", Status: "True", Reason: step.reason}}
			}
			for range step.lasts / lookEvery {
				if now, settled, _ := h.poll(); settled {
					reported = now.Reason
				}
				<-time.After(lookEvery)
			}
			if reported != step.want {
				t.Errorf("after %q for %v: %q is reported, want %q", step.reason, step.lasts, reported, step.want)
			}
		}
	})
}
