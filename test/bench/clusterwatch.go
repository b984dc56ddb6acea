package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"path/filepath"

	"golang.org/x/sync/errgroup"
)

const (
	// watchClients is how many clients watch all image streams.
	watchClients = 1000
	streamsPath  = "/apis/image.openshift.io/v1/imagestreams"
)

// watches measures what clients that watch all image streams cost pushes. A node with them and one without take turns.
func (b *clusterBench) watches(ctx context.Context) (err error) {
	var nodes []*Server
	for _, name := range []string{"quiet", "watched"} {
		s, err := start(ctx, skerryKind(b.program), filepath.Join(b.dir, name), clientOptions{TLS: true})
		if err != nil {
			return err
		}
		defer s.kill()
		nodes = append(nodes, s)
	}
	quiet, watched := nodes[0], nodes[1]

	ctx, cancel := context.WithCancel(ctx)
	var g errgroup.Group
	defer func() {
		cancel()
		_ = g.Wait() // the watches end with an error
	}()
	for range watchClients {
		r, err := watched.client.do(ctx, request{method: http.MethodGet, path: streamsPath + "?watch=1"})
		if err == nil && r.StatusCode != http.StatusOK {
			err = fmt.Errorf("watch image streams: %s", r.Status)
		}
		if err != nil {
			return watched.explain(err)
		}
		g.Go(func() error {
			defer r.Body.Close()
			_, err := io.Copy(io.Discard, r.Body)
			return err
		})
	}
	for _, clients := range []int{1, 8} {
		pushers := []*pushTarget{
			{to: []*Server{quiet}, all: []*Server{quiet}}, {to: []*Server{watched}, all: []*Server{watched}},
		}
		if err := b.pushInTurns(ctx, pushers, clients); err != nil {
			return err
		}
		without, with := pushers[0].sum, pushers[1].sum
		b.row(fmt.Sprintf("small image, %d at once, %d watches", clients, watchClients), with.formatRate(), "",
			fmt.Sprintf("CPU %.2f times that without watches, %s", with.cpuPerOp()/without.cpuPerOp(), without.formatRate()))
	}
	return nil
}
