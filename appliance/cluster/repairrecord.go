package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/config/datadir"
	"skerry.dev/skerry/blobstore/durable"
	"skerry.dev/skerry/test/crash/point"
)

// repairEvery is the least time between two automatic repairs, so that a failing disk causes no endless copying.
const repairEvery = time.Hour

// readRepair returns the last completed repair, or nil. It ignores a corrupt record, which must not prevent a repair.
func (c *Cluster) readRepair() *api.Repair {
	last := new(api.Repair)
	if b, err := os.ReadFile(c.Dir.Join(datadir.Repaired)); err != nil || json.Unmarshal(b, last) != nil {
		return nil
	}
	return last
}

// mayRepair returns why no automatic repair may begin now, with the remedy.
func (c *Cluster) mayRepair() error {
	if c.Dir.ReadOnly() {
		return errors.New("the data directory cannot be written. Make it writable, and restart")
	}
	last := c.readRepair()
	if last == nil {
		return nil
	}
	if age := c.Clock.Wall().Sub(last.Time); age < 0 || age >= repairEvery { // a clock that went back delays nothing
		return nil
	}
	return fmt.Errorf("the last repair was less than an hour ago, so the next one waits until %s. "+
		"Check the disk and the memory. To repair now, delete %s",
		last.Time.Add(repairEvery).UTC().Format(time.RFC3339), filepath.Join(c.Dir.Origin, datadir.Repaired))
}

// finishRepair removes the marker, and then records the repair. In the other order, a crash in between would keep
// the node closed for an hour.
func (c *Cluster) finishRepair(ctx context.Context, cause error, source string) error {
	point.At("repair.installed")
	if err := durable.Remove(c.Dir.Join(datadir.Corrupt)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	point.At("repair.unmarked")
	c.Log.WarnContext(ctx, "metadata repaired", "source", source)
	b, err := json.Marshal(api.Repair{Time: c.Clock.Wall(), Cause: withoutRemedy(cause), Source: source})
	if err == nil {
		err = c.Dir.Write(datadir.Repaired, string(b)+"\n")
	}
	if err != nil {
		c.Log.WarnContext(ctx, "cannot record the repair", "err", err)
	}
	return nil
}

// RepairStatus returns the last repair and the state of the spare copy. It reads only memory.
func (c *Cluster) RepairStatus() api.RepairStatus {
	s := api.RepairStatus{Last: c.repaired}
	if c.spare != nil {
		if err := c.spare.Missing(); err != nil {
			s.NoSpare = withoutRemedy(err)
		}
	}
	return s
}

// repairCollectors returns the metrics of repairs.
func (c *Cluster) repairCollectors() []prometheus.Collector {
	return []prometheus.Collector{
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "skerry_cluster_corrupt_nodes",
			Help: "Other nodes that serve nothing because their metadata is corrupt.",
		}, func() float64 { return float64(len(c.CorruptPeers())) }),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "skerry_meta_repaired_timestamp_seconds",
			Help: "When the metadata of this node was last repaired; 0 if it never was.",
		}, func() float64 {
			if c.repaired == nil {
				return 0
			}
			return float64(c.repaired.Time.Unix())
		}),
		prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "skerry_meta_spare_missing",
			Help: "1 while a single node lacks the spare copy that a repair of its metadata would need.",
		}, func() float64 {
			if c.RepairStatus().NoSpare == "" {
				return 0
			}
			return 1
		}),
	}
}
