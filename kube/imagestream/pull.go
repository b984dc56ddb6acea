package imagestream

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/opencontainers/go-digest"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/kube/owner"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/tagmove"
)

const (
	// pullWaitMax is how long the pulls of a tag wait for one move, from the first of them.
	pullWaitMax = 10 * time.Second
	// moveRecentFor is how long after a move the first attempt to follow it may still be running.
	moveRecentFor = time.Minute
)

// Pulls knows which tags have not followed their streams yet. Each node watches the streams for that, so a pull needs
// no request to the cluster (ADR 169). It is safe for concurrent use.
type Pulls struct {
	Streams

	mu    sync.RWMutex // guards moves
	moves map[tagKey]streamMove
}

// A streamMove is the last change of a stream's tag, to an image that the tag here did not have at that time.
type streamMove struct {
	digest     digest.Digest
	generation int64     // of the tag here at that time
	until      time.Time // when pulls stop waiting
}

// tagImages has the image of each tag of a stream.
type tagImages map[meta.Tag]digest.Digest

// NewPulls returns the Pulls of a node. All tags count as current until [Pulls.Run] is called.
func NewPulls(s Streams) *Pulls { return &Pulls{Streams: s, moves: map[tagKey]streamMove{}} }

// Run watches the streams until ctx ends.
func (p *Pulls) Run(ctx context.Context) error {
	streams := kube.NewInformer(p.Cluster, resource("imagestreams"), tagImagesOf, p.changed)
	p.Cluster.WhileServed(ctx, group, func(ctx context.Context) { _ = streams.Run(ctx) }) // it returns nil
	return nil
}

// tagImagesOf is cheaper than streamOf, because it decodes no history.
func tagImagesOf(o *unstructured.Unstructured) tagImages {
	field, _, _ := unstructured.NestedFieldNoCopy(o.Object, "status", "tags")
	tags, _ := field.([]any)
	all := make(tagImages, len(tags))
	for _, t := range tags {
		tag, _ := t.(map[string]any)
		if items, _ := tag["items"].([]any); len(items) > 0 {
			item, _ := items[0].(map[string]any)
			name, _ := tag["tag"].(string)
			image, _ := item["image"].(string)
			all[meta.Tag(name)] = digest.Digest(image)
		}
	}
	return all
}

func (p *Pulls) changed(c kube.Change[tagImages]) {
	var before, now tagImages
	if c.Before != nil {
		before = *c.Before
	}
	if c.Now != nil {
		now = *c.Now
	}
	repo := meta.RepoName(c.String())
	for tag := range before {
		if _, has := now[tag]; !has {
			p.moved(tagKey{repo, tag}, "")
		}
	}
	for tag, d := range now {
		if d != before[tag] {
			p.moved(tagKey{repo, tag}, d)
		}
	}
}

// moved records that a tag of a stream names d now, or no image if d is "".
func (p *Pulls) moved(of tagKey, d digest.Digest) {
	here, _ := p.tagHere(of) // a pull reports an error
	p.mu.Lock()
	defer p.mu.Unlock()
	if d == "" || d == here.Digest {
		delete(p.moves, of)
	} else {
		p.moves[of] = streamMove{digest: d, generation: here.Generation, until: time.Now().Add(moveRecentFor)}
	}
}

// limitWait lets pulls wait for the move of a tag to d for at most rest.
func (p *Pulls) limitWait(of tagKey, d digest.Digest, rest time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if m, has := p.moves[of]; has && m.digest == d && time.Until(m.until) > rest {
		m.until = time.Now().Add(rest)
		p.moves[of] = m
	}
}

// Current returns false if the stream is known to name a newer image than the tag here. It first waits some seconds for
// the tag to follow, unless the cluster is unreachable. The caller must serve the tag in either case (I8).
func (p *Pulls) Current(ctx context.Context, repo meta.RepoName, tag meta.Tag) bool {
	of := tagKey{repo, tag}
	m, behind := p.behind(of)
	if !behind {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, pullWaitMax)
	defer cancel()
	for behind && time.Now().Before(m.until) && !p.Cluster.Unavailable() && ctx.Err() == nil {
		p.limitWait(of, m.digest, pullWaitMax)
		select {
		case <-p.Meta.Changed():
		case <-time.After(lookAgain):
		}
		m, behind = p.behind(of)
	}
	return !behind
}

// behind reports whether an existing tag has yet to follow a move of its stream.
func (p *Pulls) behind(of tagKey) (streamMove, bool) {
	p.mu.RLock()
	m, has := p.moves[of]
	p.mu.RUnlock()
	if !has {
		return m, false
	}
	here, _ := p.tagHere(of) // the pull reports an error
	move := tagmove.Request{Transfer: tagmove.Stream, Next: m.digest, History: tagmove.Last(here.Digest, here.Actor)}
	pushedSince := here.Generation != m.generation && tagmove.Decide(move) == tagmove.Keep
	if here.Digest == "" || here.Digest == m.digest || pushedSince || owner.IsLocked(p.Owners.Lock(of.repo)) {
		return m, false
	}
	waiting, err := p.Meta.MessagesOf(of.repo, of.tag)
	return m, err != nil || !slices.ContainsFunc(waiting, original) // an undelivered push is newer than the stream
}
