package main

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// A pushTarget is some servers that are measured together, and those that get the images.
type pushTarget struct {
	to, all []*Server
	sum     workCost
}

// pushes measures small images, through the leader, through another node, and with no affinity: every image to the next
// node. One node, three nodes, and three of an earlier version if there is one, take turns.
func (b *clusterBench) pushes(ctx context.Context) error {
	return b.withServers(ctx, func(one *Server, three *Trio) error {
		trios := []*Trio{three}
		if b.opts.Before != "" {
			earlier, err := startTrio(ctx, b.opts.Before, filepath.Join(b.dir, "before"))
			if err != nil {
				return err
			}
			defer earlier.stop()
			trios = append(trios, earlier)
		}
		for _, clients := range []int{1, 8} {
			for way, name := range []string{"through the leader", "through another", "in turn"} {
				pushers, err := pushTargetsOf(ctx, one, trios, way)
				if err == nil {
					err = b.pushInTurns(ctx, pushers, clients)
				}
				if err != nil {
					return err
				}
				b.pushRows(fmt.Sprintf("small image, %d at once, %s", clients, name), pushers)
			}
		}
		return nil
	})
}

// pushTargetsOf returns one node, and each trio, with the nodes that get the images.
func pushTargetsOf(ctx context.Context, one *Server, trios []*Trio, way int) ([]*pushTarget, error) {
	pushers := []*pushTarget{{to: []*Server{one}, all: []*Server{one}}}
	for _, t := range trios {
		lead, err := t.leader(ctx, t.nodes[0])
		if err != nil {
			return nil, err
		}
		to := [][]*Server{t.nodes[lead : lead+1], t.nodes[(lead+1)%3:][:1], t.nodes}[way]
		pushers = append(pushers, &pushTarget{to: to, all: t.nodes})
	}
	return pushers, nil
}

// pushInTurns lets each target work for some slices, in each round.
func (b *clusterBench) pushInTurns(ctx context.Context, pushers []*pushTarget, clients int) error {
	for range b.opts.Rounds {
		for _, p := range pushers {
			t, err := b.pushTurn(ctx, p.to, p.all, clients)
			if err != nil {
				return err
			}
			p.sum.add(t)
		}
	}
	return nil
}

// pushRows adds a row for three nodes, and one for those of the earlier version.
func (b *clusterBench) pushRows(what string, pushers []*pushTarget) {
	one := pushers[0].sum
	for i, p := range pushers[1:] {
		bound := fmt.Sprintf("CPU %.1f times that of one node, rate %.2f times",
			p.sum.cpuPerOp()/one.cpuPerOp(), p.sum.opsPerSecond()/one.opsPerSecond())
		b.row(what+[]string{"", ", before"}[i], one.formatRate(), p.sum.formatRate(), bound)
	}
}

// pushTurn has clients push to servers in turn, for some slices, and notes what that cost all.
func (b *clusterBench) pushTurn(ctx context.Context, to, all []*Server, clients int) (workCost, error) {
	seed := uint64(time.Now().UnixNano())
	var next atomic.Int64
	return spend(ctx, all, func() ([]time.Duration, error) {
		end := time.Now().Add(3 * b.opts.Slice)
		took := make([][]time.Duration, clients)
		g, ctx := errgroup.WithContext(ctx)
		for c := range clients {
			g.Go(func() error {
				for time.Now().Before(end) {
					i := int(next.Add(1))
					s, begun := to[i%len(to)], time.Now()
					if err := pushImage(ctx, s, "bench/cluster", fmt.Sprint("v", seed, "-", i), newImage(seed, i)); err != nil {
						return s.explain(err)
					}
					took[c] = append(took[c], time.Since(begun))
				}
				return nil
			})
		}
		err := g.Wait()
		return slices.Concat(took...), err
	})
}
