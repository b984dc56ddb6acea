package bootstrap

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"skerry.dev/skerry/appliance/cluster/peer"
)

const (
	lookEvery = time.Second
	lookMax   = 5 * time.Second  // for resolving one name, and for probing one address
	tellEvery = 30 * time.Second // between two messages with the same reason
	tellPause = 5 * time.Second  // between two messages with different reasons
)

// Config describes this node and its peers. All fields except Resolve are required.
type Config struct {
	Self  peer.Hello // including Expect
	Peers []string   // host:port, including this node; a host may have the addresses of many nodes

	// Resolve returns all addresses of a name. If nil, the system's resolver is used.
	Resolve func(ctx context.Context, host string) ([]string, error)

	// Meet returns the Hello of the node at an address, host:port.
	Meet func(ctx context.Context, address string) (peer.Hello, error)

	// Log gets messages about what this node waits for.
	Log *slog.Logger

	// Waiting, if not nil, gets these messages without a delay.
	Waiting func(why string)
}

// A Bootstrap lets one node find or found a cluster. Hello is safe for concurrent use; the other methods are for one
// goroutine.
type Bootstrap struct {
	cfg    Config
	agreed []string  // the names that were First in earlier decisions
	told   string    // the reason in the last message
	at     time.Time // when that was logged

	mu   sync.Mutex // guards sees
	sees []string   // the servers that the last probe saw
}

// New returns a Bootstrap. It does nothing until [Bootstrap.Next] is called.
func New(cfg Config) *Bootstrap {
	if cfg.Resolve == nil {
		cfg.Resolve = net.DefaultResolver.LookupHost
	}
	return &Bootstrap{cfg: cfg, at: time.Now()}
}

// Hello describes this node to the others, including which servers it saw last.
func (r *Bootstrap) Hello(context.Context) (peer.Hello, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	h := r.cfg.Self
	h.Sees = r.sees
	return h, nil
}

// Next probes the peers until the next step is clear. It returns the addresses of nodes whose cluster this node must
// join. If there are none, this node must found a cluster. If joining fails, Next must be called again. While this node
// founds the cluster, Hello keeps returning the servers that it was agreed with.
func (r *Bootstrap) Next(ctx context.Context) (join []string, err error) {
	for {
		v := r.conclude(r.Probe(ctx))
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if v.Found || v.Join != nil {
			return v.Join, nil
		}
		r.SetMessage(ctx, v.Wait)
		select {
		case <-time.After(lookEvery):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// conclude decides on the next step, and makes the result available to Hello.
func (r *Bootstrap) conclude(sights []ProbeResult) Decision {
	v := Decide(r.cfg.Self, r.agreed, sights)
	if v.First != "" && !slices.Contains(r.agreed, v.First) {
		r.agreed = append(r.agreed, v.First)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sees = v.Sees
	return v
}

// Probe probes all peers concurrently.
func (r *Bootstrap) Probe(ctx context.Context) []ProbeResult {
	found := make([][]ProbeResult, len(r.cfg.Peers))
	var all sync.WaitGroup
	for i, p := range r.cfg.Peers {
		all.Go(func() { found[i] = r.lookAt(ctx, p) }) // ends within two lookMax; look waits for it
	}
	all.Wait()
	var sights []ProbeResult
	for _, f := range found {
		sights = append(sights, f...)
	}
	return sights
}

// lookAt probes all addresses of a peer.
func (r *Bootstrap) lookAt(ctx context.Context, p string) []ProbeResult {
	host, port, err := net.SplitHostPort(p)
	var addresses []string
	if err == nil {
		resolving, cancel := context.WithTimeout(ctx, lookMax)
		defer cancel()
		addresses, err = r.cfg.Resolve(resolving, host)
	}
	if err == nil && len(addresses) == 0 {
		err = fmt.Errorf("%s has no address", host)
	}
	if err != nil {
		return []ProbeResult{{Peer: p, Err: err}}
	}
	sights := make([]ProbeResult, len(addresses))
	var all sync.WaitGroup
	for i, a := range addresses {
		all.Go(func() { // ends after lookMax; lookAt waits for it
			ctx, cancel := context.WithTimeout(ctx, lookMax)
			defer cancel()
			s := ProbeResult{Peer: p, Address: net.JoinHostPort(a, port)}
			s.Hello, s.Err = r.cfg.Meet(ctx, s.Address)
			sights[i] = s
		})
	}
	all.Wait()
	return sights
}

// SetMessage logs what this node waits for. It repeats a reason only every tellEvery. It logs nothing in the first
// seconds, because nodes that start together need no longer than that.
func (r *Bootstrap) SetMessage(ctx context.Context, why string) {
	if r.cfg.Waiting != nil {
		r.cfg.Waiting(why)
	}
	since := time.Since(r.at)
	if since < tellPause || why == r.told && since < tellEvery {
		return
	}
	r.told, r.at = why, time.Now()
	r.cfg.Log.WarnContext(ctx, "waiting for a cluster", "because", why)
}
