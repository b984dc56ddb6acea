package process

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyAProcessThatRenewsItsLimitsOutlivesThem(t *testing.T) {
	const writes = 12 * time.Minute // how long the process writes output
	for _, c := range []struct {
		renews, spins bool
		want          string
		ends          time.Duration
	}{
		{false, false, "takes too long", time.Minute + starvedMax},
		{false, true, "of CPU time", time.Minute},
		{true, false, "takes too long", writes + time.Minute + starvedMax},
		{true, true, "of CPU time", writes + time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			began, output := time.Now(), &activityReader{}
			j := Job{Args: []string{"child"}, CPU: time.Minute, Renews: c.renews}
			err := j.watch(t.Context(), output, new(budget), func() (cpu time.Duration, memory int64) {
				if time.Since(began) <= writes {
					output.from = strings.NewReader("more")
					_, _ = output.Read(make([]byte, 1))
				}
				if c.spins {
					cpu = time.Since(began)
				}
				return cpu, 0
			})
			if took := time.Since(began).Round(time.Second); took != c.ends || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%+v: %v after %v", c, err, took)
			}
		})
	}
}
