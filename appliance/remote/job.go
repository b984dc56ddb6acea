package remote

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/oci/naming"
)

// A Job is work with many requests, such as an import or a bundle. All jobs of a [Client] share [RequestsMax] slots for
// each registry. A request outside of a job needs no slot, so a pull never waits behind a job (ADR 179).
type Job struct {
	// Background means that no person waits for the job.
	Background bool
	// Waits, if not nil, is called before a request is repeated after a 429. It must be safe for concurrent use.
	Waits func(why error, pause time.Duration)
}

type (
	jobKey  struct{}
	slotKey struct{}
)

// Begin returns the context for the requests of the job.
func (j Job) Begin(ctx context.Context) context.Context { return context.WithValue(ctx, jobKey{}, &j) }

// InJob reports whether ctx belongs to a [Job].
func InJob(ctx context.Context) bool { return ctx.Value(jobKey{}) != nil }

// WithSlot calls request when the registry of a repository has a free slot. It calls request again if the registry has
// responded with 429, and has fewer slots since. Outside of a [Job], it only calls request.
//
// Methods that return a body need WithSlot until the body is closed. All other methods take their slots themselves.
func (c *Client) WithSlot(ctx context.Context, repository string, request func(context.Context) error) error {
	return c.withSlot(ctx, repository, false, request)
}

// WithDownloadSlot is [Client.WithSlot] for a request that may take hours. It leaves slots to other jobs.
func (c *Client) WithDownloadSlot(ctx context.Context, repository string, request func(context.Context) error) error {
	return c.withSlot(ctx, repository, true, request)
}

func (c *Client) withSlot(
	ctx context.Context, repository string, download bool, request func(context.Context) error,
) error {
	job, _ := ctx.Value(jobKey{}).(*Job)
	if job == nil || ctx.Value(slotKey{}) != nil {
		return request(ctx)
	}
	rank := time.Now()
	if t := turnOf(ctx); t != nil {
		rank = t.began
	}
	host, _, _ := strings.Cut(repository, "/")
	pool := c.slotsOf(host)
	for {
		s := &slot{job: job, download: download, rank: rank, granted: make(chan struct{})}
		if err := pool.acquire(ctx, s); err != nil {
			return err
		}
		err := request(context.WithValue(ctx, slotKey{}, s))
		reduced := pool.release(s)
		e, _ := errors.AsType[*Error](err)
		if !Throttled(err) || !reduced || e.RetryAfter > pauseMax {
			return err
		}
		if job.Waits != nil {
			job.Waits(err, e.RetryAfter)
		}
	}
}

// HasBackgroundJob reports whether a background job holds a slot of the registry of a repository.
func (c *Client) HasBackgroundJob(repository string) bool {
	host, _, _ := strings.Cut(repository, "/")
	p := c.slotsOf(host)
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.ContainsFunc(p.held, func(s *slot) bool { return s.job.Background })
}

// slotsOf returns the slots of the registry called host.
func (c *Client) slotsOf(host string) *slotPool {
	host = naming.Host(host)
	if known, is := c.slots.Get(host); is {
		return known
	}
	fresh := new(slotPool)
	known, _, _ := c.slots.PeekOrAdd(host, fresh)
	return cmp.Or(known, fresh)
}
