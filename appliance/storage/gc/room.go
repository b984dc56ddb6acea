package gc

import (
	"context"
	"errors"
	"fmt"
	"time"

	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/meta"
)

// reliefFor is how long a result of MakeRoom is reused, because every refused upload needs one.
const reliefFor = 10 * time.Second

// errCollecting is returned while a collection runs, which frees space already.
var errCollecting = errors.New("a garbage collection is running")

// reliefMax is how long the computation may take, because health probes wait for it, too.
const reliefMax = time.Second

// A freeableCache remembers how many bytes a collection would free.
type freeableCache struct {
	mu    wait.Mutex // guards the rest; held while the metadata is read
	until time.Time
	bytes int64
	known bool
}

// forget lets the next call of MakeRoom compute the result again.
func (l *freeableCache) forget() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.until = time.Time{}
}

// MakeRoom returns advice how to free space on the disk of this node. The text is the end of a sentence. It includes
// how much "skerry gc --now" would free.
func (g *Collector) MakeRoom(ctx context.Context) string {
	if err := g.Dir.Unwritable(); err != nil {
		return err.Error()
	}
	if shortage := g.Storage.Shortage(); shortage != "" {
		return shortage
	}
	l := &g.relief
	l.mu.Lock()
	defer l.mu.Unlock()
	if now := time.Now(); now.After(l.until) {
		bytes, err := g.freeable(ctx)
		if err != nil {
			g.Log.DebugContext(ctx, "size of the garbage not determined", "err", err)
		}
		l.bytes = bytes
		l.known = err == nil
		l.until = now.Add(reliefFor)
	}
	const then = `run "skerry disk" to see what frees space, or make the disk larger`
	switch {
	case !l.known:
		return then
	case l.bytes == 0:
		return "there is nothing to collect yet: " + then
	}
	return fmt.Sprintf(`"skerry gc --now" frees %s at once, except in repositories with an unfinished push in the `+
		`last minute; if that is not enough, %s`, human.Size(l.bytes), then)
}

// MakeRoomForClients is [Collector.MakeRoom] for a client that may not run the commands.
func (g *Collector) MakeRoomForClients(ctx context.Context) string {
	return "tell an administrator: " + g.MakeRoom(ctx)
}

// freeable returns how many bytes "skerry gc --now" would free on this disk if no client were pushing.
func (g *Collector) freeable(ctx context.Context) (bytes int64, err error) {
	_, bytes, err = g.Storage.Uploads().IdleUploads(ctx)
	if err != nil || g.Storage.Bucket != nil { // blobs in a bucket take no space here
		return bytes, err
	}
	if !g.collecting.TryLock() {
		return 0, errCollecting
	}
	defer g.collecting.Unlock() // an operator's collection waits here, because the metadata runs one at a time
	ctx, cancel := context.WithTimeout(ctx, reliefMax)
	defer cancel()
	c := meta.Collect{DryRun: true, Now: true, On: g.Cluster.Self()}
	c.InUse, c.Unsure = g.Keep.FromCollection(ctx)
	r, err := g.Meta.Collect(ctx, c)
	return bytes + r.Bytes, err
}

// RoomForUploads returns an error that wraps [blobstore.ErrFull] while the disk is too full for uploads.
func (g *Collector) RoomForUploads() error {
	if blobstore.Pressure(g.Storage.Pressure.Load()) >= blobstore.High {
		return fmt.Errorf("%w: uploads are rejected: %s", blobstore.ErrFull, g.MakeRoom(context.Background()))
	}
	return nil
}
