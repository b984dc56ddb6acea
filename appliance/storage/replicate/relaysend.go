package replicate

import (
	"cmp"
	"context"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

const (
	// relayIdle is how long a request to the follower stays open while the client sends nothing.
	relayIdle = 2 * time.Second
	// relayTries is after how many failures without progress another node becomes the follower.
	relayTries = 3
)

// relayJobs runs the goroutines of relays, at most relaysMax at once.
type relayJobs struct {
	slots chan struct{}
	queue chan func(context.Context)
}

func (j *relayJobs) init() {
	j.slots = make(chan struct{}, relaysMax)
	j.queue = make(chan func(context.Context), relaysMax)
}

// start runs job in the background. It returns false if there is no room.
func (j *relayJobs) start(job func(context.Context)) bool {
	select {
	case j.slots <- struct{}{}:
		j.queue <- job
		return true
	default:
		return false
	}
}

// loop runs jobs until ctx ends.
func (j *relayJobs) loop(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	for {
		select {
		case <-ctx.Done():
			return
		case job := <-j.queue:
			running.Go(func() { // ends with ctx; loop waits for it
				job(ctx)
				<-j.slots
			})
		}
	}
}

// A relaySource is the upload that a relay reads.
type relaySource struct {
	file      io.ReaderAt
	id        string
	algorithm digest.Algorithm
}

// run sends the upload until the client pauses, the upload ends, or no node can follow it.
func (l *relay) run(ctx context.Context, from relaySource) {
	for {
		f, found := l.chooseFollower(from)
		if !found {
			break
		}
		err := l.sendWithRetries(ctx, f, from)
		if err == nil || ctx.Err() != nil {
			break
		}
		l.r.log.DebugContext(ctx, "upload not relayed", "node", f.node.Name, "err", err)
		l.unfit = append(l.unfit, f.node.ID)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.running = false
	l.advanced.set()
}

// chooseFollower returns the current follower, or replaces it if it is unfit. If no node is left, it ends the relay.
func (l *relay) chooseFollower(from relaySource) (_ follower, found bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ended {
		return follower{}, false
	}
	if l.follower.upload != "" && !slices.Contains(l.unfit, l.follower.node.ID) {
		return l.follower, true
	}
	// Without a digest, the upload's ID spreads the load in the same way. A later scan moves the copy if necessary.
	c := l.r.copiesAfterPush(cmp.Or(l.expected, digest.FromString(from.id)), l.size)
	v := l.r.pushView()
	unfit := func(id meta.NodeID) bool { return slices.Contains(l.unfit, id) || l.r.cfg.Condition(id).Down }
	nodes := l.r.lackingNearFirst(v, c, func(id meta.NodeID) bool { return unfit(id) || l.r.health.slow(id) })
	if len(nodes) == 0 {
		nodes = v.lacking(c, unfit)
	}
	if len(nodes) == 0 {
		l.ended = true // the last follower keeps its bytes, because it may be back before the commit
		return follower{}, false
	}
	l.r.dismiss(l.follower)
	required, _ := v.checkPolicy(c)
	at := slices.IndexFunc(v.nodes, func(n meta.Node) bool { return n.ID == nodes[0] })
	l.follower = follower{node: v.nodes[at], required: required}
	l.held, l.moved = 0, 0
	return l.follower, true
}

// sendWithRetries sends the upload to f, and resumes after a broken connection.
func (l *relay) sendWithRetries(ctx context.Context, f follower, from relaySource) error {
	ctx, abort := context.WithCancel(ctx)
	defer abort()
	l.mu.Lock()
	l.abort = abort
	l.mu.Unlock()
	var furthest int64
	for tries := 1; ; tries++ {
		opening, cancel := context.WithTimeout(ctx, hintTimeout)
		id, offset, err := l.r.cfg.Peers.OpenRelay(opening, f.node, f.upload, from.algorithm)
		cancel()
		if err != nil {
			return err
		}
		isNew := id != f.upload
		f.upload = id
		if !l.setFollower(f) {
			if isNew {
				l.r.dismiss(f)
			}
			return nil
		}
		if offset > furthest {
			furthest, tries = offset, 1
		}
		done := make(chan struct{})
		err = l.r.cfg.Peers.Relay(ctx, f.node, id, offset, &relayBody{l, from.file, offset, done})
		close(done)
		if err == nil || tries == relayTries || !pause(ctx, roundPause) {
			return err
		}
	}
}

// setFollower records the follower's upload. It returns false if the relay has ended meanwhile.
func (l *relay) setFollower(f follower) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.ended {
		l.follower = f
	}
	return !l.ended
}

// A relayBody reads an upload while it grows. It ends with the relay, or if the client pauses.
type relayBody struct {
	relay  *relay
	file   io.ReaderAt
	offset int64
	done   <-chan struct{} // closed when the request has ended
}

// Read implements [io.Reader].
func (b *relayBody) Read(p []byte) (int, error) {
	for l := b.relay; ; {
		l.mu.Lock()
		unsent, ended := l.size-b.offset, l.ended
		l.mu.Unlock()
		if ended {
			return 0, io.EOF
		}
		if unsent > 0 {
			n, err := b.file.ReadAt(p[:min(int64(len(p)), unsent)], b.offset)
			b.offset += int64(n)
			l.advance(b.offset, int64(n))
			return n, err
		}
		select {
		case <-l.grown:
		case <-b.done:
			return 0, io.ErrClosedPipe
		case <-time.After(relayIdle):
			return 0, io.EOF
		}
	}
}
