package auth

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"skerry.dev/skerry/meta"
)

// Each session and each signed token has the epoch that its user had at the login, and ends when the user gets a higher
// one. So the order of a login and a disabling comes from the log, and not from clocks (ADR 116). The epoch of a user
// is an empty record with the name sessionepoch/USER/EPOCH. The policy has all epochs, so that a pull reads no record.
//
// An epoch is also a time in Unix milliseconds. If a login from an earlier release has no epoch, its start counts.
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

// epochs has the epoch of each user with a record, by the result of epochPrefix.
type epochs map[string]int64

func (a *Authority) readEpochs() (epochs, error) {
	if a.cfg.Records == nil {
		return nil, nil
	}
	records, err := a.cfg.Records.Secrets(epochName)
	if err != nil {
		return nil, fmt.Errorf("read ended sessions: %w", err)
	}

	all := epochs{}
	for _, record := range records {
		prefix := record[:strings.LastIndex(record, "/")+1]
		all[prefix] = max(all[prefix], epochIn(record))
	}
	return all, nil
}

// of returns the highest epoch of some users.
func (all epochs) of(users ...string) int64 {
	epoch := int64(firstEpoch)
	for _, user := range users {
		epoch = max(epoch, all[epochPrefix(user)])
	}
	return epoch
}

// epochOf returns the present epoch of who. A login with a lower epoch has ended.
func (p *policy) epochOf(who *Principal) int64 { return p.epochs.of(who.userNames()...) }

// userNames returns the names with which an administrator can disable the principal.
func (p *Principal) userNames() []string {
	switch {
	case p.owner != nil:
		return []string{p.owner.Name}
	case p.Method == MethodKubernetes:
		return []string{p.Name, guests + p.Name}
	case p.Kind == meta.SubjectUser:
		return []string{p.Name}
	}
	return nil
}

// EndSessions ends the sessions and the signed tokens that a user has got so far. Calls must not overlap, even on
// different nodes. Without [Config].Records, it does nothing.
func (a *Authority) EndSessions(ctx context.Context, user string) error {
	stored, err := a.readEpochs()
	if err != nil || a.cfg.Records == nil {
		return err
	}

	bare := strings.TrimPrefix(FoldName(user), guests) // the sessions of a cluster's user have the epochs of both names
	now := a.cfg.Now()
	next := max(stored.of(bare, guests+bare)+1, now.UnixMilli())
	raise := meta.SecretSwap{Name: epochPrefix(user) + strconv.FormatInt(next, 10), Value: []byte{}}
	if err := a.cfg.Records.SwapSecrets(ctx, []meta.SecretSwap{raise}, ""); err != nil {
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
