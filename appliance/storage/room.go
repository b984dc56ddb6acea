package storage

import (
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
)

// Room returns how much disk space new blobs need with all their copies, and how much is free on all disks before
// uploads are refused. If the blobs are in a bucket, onDisks is false.
func (s *Store) Room(size int64) (need, free int64, onDisks bool) {
	nodes := 0
	for _, n := range s.Meta.Nodes() {
		if n.Gone() || n.Role != meta.RoleFull || n.State != meta.NodeActive {
			continue
		}
		m := api.Member{Here: n.Server == s.Cluster.Server}
		s.Cluster.AddStatus(&m, n)
		nodes++
		free += max(m.Free-m.Capacity*int64(100-s.Settings.DiskHigh)/100, 0)
	}
	return size * int64(max(min(nodes, s.CopyPolicy().Copies), 1)), free, s.Bucket == nil
}

// Overfill returns by how many bytes this disk is above the limit for uploads. [Store.Room] finds no free space on it
// before that much is freed.
func (s *Store) Overfill() int64 {
	usage, _ := s.Blobs.Usage() // the status reports a disk that fails
	return max(usage.Total*int64(100-s.Settings.DiskHigh)/100-usage.Free, 0)
}
