package gc

import (
	"testing"
	"time"

	"skerry.dev/skerry/appliance/config"
	"skerry.dev/skerry/blobstore"
)

func TestScheduledDeletionsOutlastAWeekendIfThereIsSpace(t *testing.T) {
	roomy := blobstore.Usage{Total: 100, Used: 70}
	for name, c := range map[string]struct {
		set   bool
		other blobstore.Usage
		want  time.Duration
	}{
		"default":        {other: roomy, want: 96 * time.Hour},
		"grace is set":   {set: true, other: roomy, want: 24 * time.Hour},
		"above disk-low": {other: blobstore.Usage{Total: 100, Used: 76}, want: 24 * time.Hour},
		"unknown disk":   {want: 24 * time.Hour},
	} {
		settings := config.Defaults()
		settings.GraceSet = c.set
		disks := func() []blobstore.Usage { return []blobstore.Usage{roomy, c.other} }
		if got := scheduledGrace(settings, disks); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
