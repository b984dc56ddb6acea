package agent

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/dustin/go-humanize"
	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
)

// A diskShortage is why the missing images of a rollout do not fit on the disk.
type diskShortage struct {
	text  string
	of    fetchKey // for which blobs is known, and costs no further requests
	blobs map[digest.Digest]int64
}

// A fetchKey identifies what a rollout must fetch.
type fetchKey struct {
	contentKey
	missing  string
	estimate int64
}

// room reports whether the images fit on the disk. If they do not, it first frees what it can.
func (a *Agent) room(ctx context.Context, j *rolloutJob, images []sites.Image, platforms []string) bool {
	d, key := &a.downloads, keyOf(j.Rollout)
	d.mu.Lock()
	s := d.full[key]
	d.mu.Unlock()
	if s.text = a.spaceShortage(j.toCome); s.text != "" { // the estimate counts shared layers for each image
		now := fetchKey{contentKey{j.report.Revision, j.report.Attached}, string(j.report.Missing), j.toCome}
		var err error
		if s.of != now {
			s.of = now
			s.blobs, err = a.Line.Blobs(ctx, images, platforms)
		}
		if err == nil {
			s.text, err = a.makeRoom(ctx, s.blobs)
		}
		if err != nil { // an estimate justifies no removal within the grace
			a.freeUnused(ctx, j.toCome)
			s = diskShortage{text: a.spaceShortage(j.toCome)}
		}
	}
	if ctx.Err() != nil {
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.full[key] = s
	return s.text == ""
}

// makeRoom returns why those of the blobs that the site lacks do not fit on the disk, or "". It first frees what it
// can, if necessary.
func (a *Agent) makeRoom(ctx context.Context, blobs map[digest.Digest]int64) (full string, err error) {
	size, err := a.absentBytes(ctx, blobs)
	if err != nil || a.spaceShortage(size) == "" {
		return "", err
	}
	a.freeUnused(ctx, size)
	if size, err = a.absentBytes(ctx, blobs); err != nil { // some of the blobs may have been garbage
		return "", err
	}
	if err := a.reclaim(ctx, size, blobs); err != nil && ctx.Err() == nil {
		a.Log.WarnContext(ctx, "cannot free the space of images that rollouts have removed", "err", err)
	}
	return a.spaceShortage(size), nil
}

// absentBytes returns the size of the blobs that no node has.
func (a *Agent) absentBytes(ctx context.Context, blobs map[digest.Digest]int64) (sum int64, err error) {
	for d, size := range blobs {
		here, err := a.Disk.Has(ctx, d)
		if err != nil {
			return 0, err
		}
		if !here {
			sum += size
		}
	}
	return sum, nil
}

// freeUnused evicts and collects, if new blobs of this size do not fit.
func (a *Agent) freeUnused(ctx context.Context, size int64) {
	if need, free, onDisks := a.Disk.Room(size); onDisks && need > free {
		a.Disk.Free(ctx, need-free)
	}
}

// reclaim lets a managed site end the grace of images that rollouts have removed, if new blobs of this size fit then.
func (a *Agent) reclaim(ctx context.Context, size int64, wanted map[digest.Digest]int64) error {
	need, free, _ := a.Disk.Room(size)
	if size == 0 || need <= free {
		return nil
	}
	l, err := a.ledger()
	if err != nil {
		return err
	}
	if managed, err := a.manages(l); !managed {
		return err
	}
	copies := max(need/size, 1)
	return a.Disk.Reclaim(ctx, &meta.Early{
		Actor: sites.Actor, Bytes: size - free/copies, Spare: slices.Collect(maps.Keys(wanted)),
	})
}

// spaceShortage returns why new blobs of this size do not fit on the disk, or "".
func (a *Agent) spaceShortage(size int64) (full string) {
	need, free, onDisks := a.Disk.Room(size)
	if !onDisks || need <= free {
		return ""
	}
	remedy := "to free the space of deleted images, run skerry gc --now at the site"
	if l, err := a.ledger(); err == nil && !l.Desired.Spec.Managed {
		remedy += ", or set its spec.managed at the centre"
	}
	return fmt.Sprintf("disk full: %s needed, %s free; %s",
		humanize.IBytes(uint64(need)), humanize.IBytes(uint64(free)), remedy) //nolint:gosec // never negative
}
