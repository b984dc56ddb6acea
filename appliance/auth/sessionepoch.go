package auth

import (
	"context"
	"fmt"
	"strconv"
	"strings"
)

// Each session has the epoch that its user had at the sign-in, and ends when the user gets a higher one. So the order
// of a sign-in and a disabling comes from the log, and not from clocks (ADR 116). The epoch of a user is an empty
// record with the name sessionepoch/USER/EPOCH.
//
// An epoch is also a time in Unix milliseconds. A session from release 1.10 has no epoch, so its start counts instead.
const (
	epochName  = "sessionepoch/"
	firstEpoch = 1 // of a user without a record

	epochsKept   = 2 * refreshLife // so that a clock that is ahead removes no record too early
	epochsTidied = 4               // old records that one new epoch removes
)

// epochPrefix returns the start of the names of a user's records. Letter case is ignored, as for a disabled name.
func epochPrefix(user string) string { return epochName + hashed(FoldName(user)) + "/" }

// epochIn returns the epoch in the name of a record.
func epochIn(record string) int64 {
	epoch, _ := strconv.ParseInt(record[strings.LastIndex(record, "/")+1:], 10, 64) // a damaged name counts as old
	return epoch
}

// epochOf returns the highest epoch of some users.
func (a *Authority) epochOf(users ...string) (int64, error) {
	epoch := int64(firstEpoch)
	if a.cfg.Records == nil {
		return epoch, nil
	}

	for _, user := range users {
		records, err := a.cfg.Records.Secrets(epochPrefix(user))
		if err != nil {
			return 0, fmt.Errorf("read ended sessions: %w", err)
		}
		for _, record := range records {
			epoch = max(epoch, epochIn(record))
		}
	}
	return epoch, nil
}

// userNames returns the names with which an administrator can disable the principal.
func (p *Principal) userNames() []string {
	switch {
	case p.owner != nil:
		return []string{p.owner.Name}
	case p.Method == MethodKubernetes:
		return []string{p.Name, guests + p.Name}
	case p.IsUser():
		return []string{p.Name}
	}
	return nil
}

// checkEpoch returns [ErrBadCredentials] with [ErrExpired] if the user has left the epoch of a session.
func (a *Authority) checkEpoch(who *Principal, ofSession int64) error {
	present, err := a.epochOf(who.userNames()...)
	if err == nil && ofSession < present {
		return errEnded("the user was disabled or deleted after this login")
	}
	return err
}

// EndSessions ends the sessions, terminal tokens and refresh tokens that a user has got so far. Calls must not overlap,
// even on different nodes. Without [Config].Records, it does nothing.
func (a *Authority) EndSessions(ctx context.Context, user string) error {
	bare := strings.TrimPrefix(FoldName(user), guests) // the sessions of a cluster's user have the epochs of both names
	last, err := a.epochOf(bare, guests+bare)
	if err != nil || a.cfg.Records == nil {
		return err
	}

	now := a.cfg.Now()
	next := max(last+1, now.UnixMilli())
	if err := a.cfg.Records.PutSecret(ctx, epochPrefix(user)+strconv.FormatInt(next, 10), nil); err != nil {
		return fmt.Errorf("end the sessions of %s: %w", user, err)
	}

	records, _ := a.cfg.Records.Secrets(epochName) // after an error, a later call removes the old records
	removed := 0
	for _, record := range records {
		replaced := strings.HasPrefix(record, epochPrefix(user)) && epochIn(record) < next
		if removed < epochsTidied && (replaced || epochIn(record) < now.Add(-epochsKept).UnixMilli()) {
			_ = a.cfg.Records.DeleteSecret(ctx, record)
			removed++
		}
	}
	return nil
}
