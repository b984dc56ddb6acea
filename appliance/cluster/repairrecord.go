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

// The pause between automatic repairs doubles from repairPauseMin, so that a failing disk causes no endless copying. It
// begins again after repairMemory without a repair.
const repairPauseMin, repairPauseMax, repairMemory = 2 * time.Second, 10 * time.Minute, time.Hour

// A repairRecord is the content of the file repaired.
type repairRecord struct {
	*api.Repair      // nil if there was none
	Repeats     uint `json:"repeats,omitempty"` // the number of repairs shortly before this one
}

// within reports whether the repair was less than d before now. A clock that went back delays nothing.
func (r repairRecord) within(d time.Duration, now time.Time) bool {
	return r.Repair != nil && !now.Before(r.Time) && now.Sub(r.Time) < d
}

// pause returns the least time until the next repair.
func (r repairRecord) pause() time.Duration {
	return min(repairPauseMin<<min(r.Repeats, 16), repairPauseMax)
}

// readRepair returns the last completed repair. It ignores a corrupt record, which must not prevent a repair.
func (c *Cluster) readRepair() (last repairRecord) {
	if b, err := os.ReadFile(c.Dir.Join(datadir.Repaired)); err != nil || json.Unmarshal(b, &last) != nil {
		return repairRecord{}
	}
	return last
}

// mayRepair returns why no automatic repair may begin now, with the remedy.
func (c *Cluster) mayRepair() error {
	if c.Dir.ReadOnly() {
		return errors.New("the data directory cannot be written. Make it writable, and restart")
	}
	last := c.readRepair()
	if !last.within(last.pause(), c.Clock.Wall()) {
		return nil
	}
	return fmt.Errorf("the metadata was repaired a short time ago, so the next repair waits until %s. "+
		"Check the disk and the memory. To repair now, delete %s",
		last.Time.Add(last.pause()).UTC().Format(time.RFC3339), filepath.Join(c.Dir.Origin, datadir.Repaired))
}

// finishRepair removes the marker, and then records the repair. In the other order, a crash in between would keep
// the node closed during the pause.
func (c *Cluster) finishRepair(ctx context.Context, cause error, source string) error {
	point.At("repair.installed")
	if err := durable.Remove(c.Dir.Join(datadir.Corrupt)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	point.At("repair.unmarked")
	c.Log.WarnContext(ctx, "metadata repaired", "source", source)
	record := repairRecord{Repair: &api.Repair{Time: c.Clock.Wall(), Cause: withoutRemedy(cause), Source: source}}
	if last := c.readRepair(); last.within(repairMemory, record.Time) {
		record.Repeats = last.Repeats + 1
	}
	b, err := json.Marshal(record)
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
