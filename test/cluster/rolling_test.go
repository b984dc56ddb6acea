//go:build cluster && upgrades

package cluster

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"testing"
)

// TestNoPullFailsInARollingUpgradeAndItsRollback restarts each node twice while clients push and pull.
func TestNoPullFailsInARollingUpgradeAndItsRollback(t *testing.T) {
	t.Parallel()
	from, to := older(t), present(t)
	c, first := newClusterOf(t, from)
	clients := &rollingClients{t: t, nodes: c.nodes, images: []*image{first}}
	stop := clients.start()
	defer stop()

	for _, next := range []release{to, from} {
		for _, n := range c.nodes {
			clients.sendTo(c.without(n))
			n.restartAs(next)
			c.eventually(n.name+" runs "+next.version, func() error { return c.runs(n, next) })
			clients.sendTo(c.nodes)

			before := len(clients.pushed())
			c.eventually("pushes succeed", func() error {
				if more := len(clients.pushed()) - before; more < 5 {
					return fmt.Errorf("only %d images were pushed", more)
				}
				return nil
			})
		}
	}
	stop()
	for i, img := range clients.pushed() {
		c.nodes[i%len(c.nodes)].wantPull("team/app", fmt.Sprint("v", i), img)
	}
	c.eventually("all metadata are the same", c.same)
}

// rollingClients push and pull at the nodes that a load balancer has in service. It is safe for concurrent use.
type rollingClients struct {
	t *testing.T

	inService sync.RWMutex // guards nodes; held for reading during each push and pull
	nodes     []*node

	mu     sync.Mutex // guards images
	images []*image   // the image at index i has the tag vi
}

// start starts one client that pushes, and two that pull. stop may be called again.
func (r *rollingClients) start() (stop func()) {
	quit := make(chan struct{})
	var running sync.WaitGroup
	for _, request := range []func(*node){r.push, r.pull, r.pull} {
		running.Go(func() {
			for !r.t.Failed() {
				select {
				case <-quit:
					return
				default:
				}
				r.inService.RLock()
				request(r.nodes[rand.IntN(len(r.nodes))])
				r.inService.RUnlock()
			}
		})
	}
	return sync.OnceFunc(func() {
		close(quit)
		running.Wait()
	})
}

// sendTo waits for the running requests, and sends later ones only to nodes.
func (r *rollingClients) sendTo(nodes []*node) {
	r.inService.Lock()
	defer r.inService.Unlock()
	r.nodes = nodes
}

func (r *rollingClients) pushed() []*image {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.images
}

// push pushes the next tag. After a failure, the next push repeats that tag.
func (r *rollingClients) push(at *node) {
	img, err := at.tryPush("team/app", fmt.Sprint("v", len(r.pushed())))
	if err != nil {
		r.t.Logf("push to %s: %v", at.name, err)
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.images = append(r.images, img)
}

// pull pulls one of the acknowledged images by its tag.
func (r *rollingClients) pull(at *node) {
	images := r.pushed()
	i := rand.IntN(len(images))
	contents := map[string][]byte{fmt.Sprint("manifests/v", i): images[i].manifest}
	for d, blob := range images[i].blobs {
		contents["blobs/"+d.String()] = blob
	}
	for path, want := range contents {
		status, _, got, err := at.try(http.MethodGet, "/v2/team/app/"+path, nil, nil)
		if err != nil || status != http.StatusOK || !bytes.Equal(got, want) {
			r.t.Errorf("pull of %s from %s: status %d, %v: %.200q", path, at.name, status, err, got)
		}
	}
}
