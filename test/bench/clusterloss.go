package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// failover kills whoever leads and takes the time until another node acknowledges a
// write, again and again.
func (b *clusterBench) failover(ctx context.Context) error {
	return b.withServers(ctx, func(_ *Server, three *Trio) error {
		kills, took := 20, []time.Duration(nil)
		if b.opts.Quick {
			kills = 3
		}
		for i := range kills {
			d, err := three.loseLeader(ctx, i)
			if err != nil {
				return fmt.Errorf("kill %d: %w", i+1, err)
			}
			took = append(took, d)
			fmt.Fprintf(b.progress, "  kill %d: %s\n", i+1, short(d))
		}
		slices.Sort(took)
		b.row(fmt.Sprintf("kill -9 of the leader to the next write, %d times", kills), "-",
			fmt.Sprintf("**p50 %s, max %s**", short(percentile(took, 50)), short(took[len(took)-1])),
			"the election: half a second until the leader is missed, a ballot, the first entry")
		return nil
	})
}

// loseLeader kills the leader and starts it again when a write has been acknowledged.
func (t *Trio) loseLeader(ctx context.Context, n int) (time.Duration, error) {
	lead, err := t.leader(ctx, t.nodes[0])
	if err != nil {
		return 0, err
	}
	t.nodes[lead].kill()
	begun := time.Now()
	if err := t.write(ctx, t.nodes[(lead+1+n%2)%3], n); err != nil {
		return 0, err
	}
	took := time.Since(begun)
	if err := t.restart(ctx, lead); err != nil {
		return 0, err
	}
	return took, t.write(ctx, t.nodes[lead], n) // when it follows, another one may be lost
}

// write tries without a pause until a server acknowledges a write.
func (t *Trio) write(ctx context.Context, through *Server, n int) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		err := through.client.putManifest(ctx, "bench/loss", fmt.Sprint("kill-", n), indexType, emptyIndex(n))
		if err == nil || ctx.Err() != nil {
			return errors.Join(err, ctx.Err())
		}
	}
}

// repairBlobs is how many blobs lose a copy with a node.
const repairBlobs = 16

// repair loses a node for good and takes the time until all blobs have two copies.
func (b *clusterBench) repair(ctx context.Context) error {
	return b.withServers(ctx, func(_ *Server, three *Trio) error {
		short, err := b.pushCopiesTo(ctx, three)
		if err != nil {
			return err
		}
		three.nodes[2].kill()
		three.nodes = three.nodes[:2]
		if err := until(ctx, func() error { // the lost one may have led
			return three.nodes[0].client.putManifest(ctx, "bench/repair", "x", indexType, emptyIndex(1))
		}); err != nil {
			return err
		}
		t, err := once(ctx, three.nodes, func() error {
			if _, err := three.nodes[0].command("cluster", "remove", "--force", "n3"); err != nil {
				return err
			}
			return until(ctx, func() error { return three.twice(short) })
		})
		if err == nil {
			b.row(fmt.Sprintf("repair %s that lost a copy, from the removal of the node", size(float64(b.opts.Sizes.Large))),
				"-", t.formatSingle(), "the disk; four blobs at a time, each with TLS on both sides and a hash")
		}
		return err
	})
}

// pushCopiesTo pushes until so many blobs as make up the large one have two copies, one of
// them on the last node. Blobs that would keep both without it do not count.
func (b *clusterBench) pushCopiesTo(ctx context.Context, t *Trio) (short []string, err error) {
	if err := warm(b.dir, 2*b.opts.Sizes.Large); err != nil {
		return nil, err
	}
	for len(short) < repairBlobs {
		if b.stamp++; b.stamp > 20*repairBlobs {
			return nil, errors.New("hardly a blob has just two copies")
		}
		l := Large{size: b.opts.Sizes.Large / repairBlobs, stamp: b.stamp, block: noiseBlock()}
		d, err := l.digest()
		if err == nil {
			err = pushLarge(ctx, t.nodes[2], t.nodes[2], "bench/repair", d, l, func() error { return nil })
		}
		if err != nil {
			return nil, err
		}
		if len(t.holders(d.Encoded())) == 2 {
			short = append(short, d.Encoded())
		}
	}
	return short, nil
}

// twice says whether all blobs have two copies.
func (t *Trio) twice(all []string) error {
	for _, hex := range all {
		if n := len(t.holders(hex)); n < 2 {
			return fmt.Errorf("%s has %d copies", hex, n)
		}
	}
	return nil
}
