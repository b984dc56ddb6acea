package remote

import (
	"context"
	"sync/atomic"
)

// A Shared is the download of a job that runs outside of the job's context, so that pulls can join it. Until one does,
// it repeats no failed request, because the job does so without a slot. A nil Shared is the download of no job.
type Shared struct {
	ledger *ledger
	joined atomic.Bool
}

type sharedKey struct{}

// Share returns nil outside of a [Job].
func Share(ctx context.Context) *Shared {
	if !InJob(ctx) {
		return nil
	}
	return &Shared{ledger: jobLedger(ctx)}
}

func sharedOf(ctx context.Context) *Shared {
	s, _ := ctx.Value(sharedKey{}).(*Shared)
	return s
}

// SetJoined records whether a pull waits for the download.
func (s *Shared) SetJoined(is bool) {
	if s != nil {
		s.joined.Store(is)
	}
}

func (s *Shared) isOnlyOfJob() bool { return s != nil && !s.joined.Load() }

// Counted returns a context whose responses are gains of the job.
func (s *Shared) Counted(ctx context.Context) context.Context {
	if s == nil {
		return ctx
	}
	return context.WithValue(ctx, ledgerKey{}, s.ledger)
}

// Once is Counted for a request that the job repeats itself.
func (s *Shared) Once(ctx context.Context) context.Context {
	return context.WithValue(s.Counted(ctx), sharedKey{}, s)
}

// Write records that the job has read further bytes of the blob. Their transfer may be that of a pull.
func (s *Shared) Write(p []byte) (int, error) {
	if s != nil {
		s.ledger.moved.set()
	}
	return len(p), nil
}

// limitingLedger returns the ledger that may withhold or shorten the requests of ctx. It is nil if a pull waits.
func limitingLedger(ctx context.Context) *ledger {
	if InJob(ctx) || sharedOf(ctx).isOnlyOfJob() {
		return jobLedger(ctx)
	}
	return nil
}
