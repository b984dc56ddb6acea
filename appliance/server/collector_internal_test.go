package server

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"skerry.dev/skerry/blobstore/stall"
)

func TestAHungCollectorDoesNotBlockAScrape(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := prometheus.NewRegistry()
		for name, value := range map[string]func() float64{
			"memory": func() float64 { return 1 },
			"disk":   func() float64 { <-t.Context().Done(); return 1 },
		} {
			gauge := prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name}, value)
			all.MustRegister(&boundedCollector{Collector: gauge, stalled: func() error { return stall.ErrStalled }})
		}
		begun := time.Now()
		got, err := all.Gather()
		if took := time.Since(begun); err == nil || len(got) != 1 || took >= 10*time.Second {
			t.Errorf("after %v: %v, %v", took, got, err)
		}
	})
}
