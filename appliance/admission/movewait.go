package admission

import (
	"context"
	"errors"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
)

// ScanHeader is in the response to a push that has reached its limit while the scan advances.
const ScanHeader = "Skerry-Scanning"

const (
	// WaitMax is how long a move waits for a scan that advances.
	WaitMax = 30 * time.Minute
	// obstacleWait is how long a move without a limit waits for an interrupted scan. It covers an election, and the first
	// retry of the scanning node.
	obstacleWait = 10 * time.Second
	// pollEvery is the pause between two queries to the scanning node.
	pollEvery = 500 * time.Millisecond
)

// A Scanner lets the scanning node scan platforms before all others, and returns how far it is.
type Scanner func(ctx context.Context, repo meta.RepoName, platforms []digest.Digest) Progress

// Progress is the state of the scans of some platforms. The zero value means that they advance.
type Progress struct {
	// Failed is set if a platform fails by the present rules and database. A stored failure may be older than these.
	Failed Verdict `json:"failed,omitzero"`
	// Obstacle is why no verdict can be expected. Every pusher may read it.
	Obstacle string `json:"obstacle,omitempty"`
}

// A RejectedError means that the gate has kept the tags of a [Move] at their previous image.
type RejectedError struct {
	Verdict         // of the worst platform
	Obstacle string // see [Progress]
}

// Error implements error.
func (e *RejectedError) Error() string {
	text := "the tag keeps its previous image, because " + string(e.Digest)
	switch {
	case e.State == Blocked:
		return text + " is blocked: " + e.Reason
	case e.State == Failed:
		return text + " has failed the vulnerability gate: " + e.Reason +
			"; fix the image, or ask an administrator of the registry for an exception"
	case e.Obstacle != "":
		return text + " cannot be scanned for the vulnerability gate: " + e.Obstacle +
			"; try again later, or ask an administrator of the registry to run skerry status"
	}
	return text + " is still being scanned for the vulnerability gate; try again, which sends no layers"
}

// Unwrap returns the [*DeniedError] of the image.
func (e *RejectedError) Unwrap() error { return e.Err() }

// Scanning reports whether the move has only reached its limit.
func (e *RejectedError) Scanning() bool { return e.State == Waiting && e.Obstacle == "" }

// Cause returns the error in err for which [Denied] is true, or else err. Its text is for clients.
func Cause(err error) error {
	if rejected, is := errors.AsType[*RejectedError](err); is {
		return rejected
	}
	if denied, is := errors.AsType[*DeniedError](err); is {
		return denied
	}
	if missing, is := errors.AsType[*MissingPlatformError](err); is {
		return missing
	}
	if errors.Is(err, ErrOvertaken) {
		return ErrOvertaken
	}
	return err
}

// awaitPass returns the parts of a stored image when all are admitted, or else a [*RejectedError].
func (m *Mover) awaitPass(ctx context.Context, q Move, deadline time.Time) (imageParts, error) {
	for advanced := time.Now(); ; {
		parts, err := m.checker.partsOf(q.Repo, q.Digest, nil)
		worst := parts.worst()
		if err != nil || worst.Admitted() {
			return parts, err
		}
		if worst.State == Blocked {
			return nil, &RejectedError{Verdict: worst}
		}
		progress := m.scanner(ctx, q.Repo, parts.denied())
		switch {
		case progress.Failed.State == Failed:
			return nil, &RejectedError{Verdict: progress.Failed}
		case progress.Obstacle == "":
			advanced = time.Now()
		case worst.State == Failed, q.Limit > 0, time.Since(advanced) >= obstacleWait:
			return nil, &RejectedError{worst, progress.Obstacle}
		}
		if !time.Now().Before(deadline) {
			return nil, &RejectedError{Verdict{State: Waiting, Digest: worst.Digest}, progress.Obstacle}
		}
		if !wait.For(ctx, pollEvery) {
			return nil, ctx.Err()
		}
	}
}
