package remote

import (
	"context"
	"time"
)

// A Job is work with many requests for which no client waits, such as an import or a bundle. Its requests are repeated
// for longer, see [Retry]. All jobs of a [Client] share [RequestsMax] slots for each registry. A request outside of a
// job needs no slot, so a pull never waits behind a job (ADR 179).
type Job struct {
	// Waits, if not nil, is called before the pause after a failure. It must be safe for concurrent use.
	Waits func(why error, pause time.Duration)
	// Restarted means that the last run of the job has failed temporarily. It then waits even for its first response, or
	// it could always miss the good minutes of a line.
	Restarted bool

	began time.Time
}

type (
	jobKey         struct{}
	slotKey        struct{}
	ledgerKey      struct{}
	dispensableKey struct{}
)

// Begin returns the context for the requests of the job.
func (j Job) Begin(ctx context.Context) context.Context {
	j.began = time.Now()
	ctx = context.WithValue(ctx, ledgerKey{}, newLedger())
	return context.WithValue(ctx, jobKey{}, &j)
}

// InJob reports whether ctx belongs to a [Job].
func InJob(ctx context.Context) bool { return jobOf(ctx) != nil }

// jobOf returns nil outside of a [Job].
func jobOf(ctx context.Context) *Job {
	job, _ := ctx.Value(jobKey{}).(*Job)
	return job
}

// jobLedger returns nil unless the requests of ctx are for a [Job].
func jobLedger(ctx context.Context) *ledger {
	l, _ := ctx.Value(ledgerKey{}).(*ledger)
	return l
}

// withoutJob returns a context whose requests are no gains.
func withoutJob(ctx context.Context) context.Context {
	return context.WithValue(context.WithValue(ctx, jobKey{}, nil), ledgerKey{}, nil)
}

// WithDispensable returns the context for a request to several sources. After each [Round], is decides whether the job
// can go on without those that have failed.
func WithDispensable(ctx context.Context, is func() bool) context.Context {
	return context.WithValue(ctx, dispensableKey{}, is)
}

// IsDispensable calls the function of [WithDispensable]. It returns false without one.
func IsDispensable(ctx context.Context) bool {
	is, has := ctx.Value(dispensableKey{}).(func() bool)
	return has && is()
}

// WithSlot calls request when the registry of a repository has a free slot for a blob. Outside of a [Job], it only
// calls request.
//
// Methods that return a body need WithSlot until the body is closed. All other methods take their slots themselves.
func (c *Client) WithSlot(ctx context.Context, repository string, request func(context.Context) error) error {
	return c.withSlot(ctx, repository, slot{lane: blobLane}, request)
}

// WithDownloadSlot is [Client.WithSlot] for a request that may take hours. It leaves slots to shorter requests.
func (c *Client) WithDownloadSlot(ctx context.Context, repository string, request func(context.Context) error) error {
	return c.withSlot(ctx, repository, slot{lane: blobLane, download: true}, request)
}

func (c *Client) withSlot(ctx context.Context, repository string, s slot, request func(context.Context) error) error {
	s.job = jobOf(ctx)
	if s.job == nil || ctx.Value(slotKey{}) != nil {
		return request(ctx)
	}
	return c.trafficOf(repository).slots.use(ctx, &s, request)
}
