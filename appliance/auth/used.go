package auth

import (
	"sync"
	"time"

	"skerry.dev/skerry/meta"
)

// usedEvery is how exact the times in [Authority.LastUsed] are, so that most requests only read them.
const usedEvery = 10 * time.Second

// uses has when each token was last used on this node. It is in memory only.
type uses struct{ times sync.Map } // from the name of a token to a time.Time

func (u *uses) note(who *Principal, now time.Time) {
	if who.Kind != meta.SubjectToken {
		return
	}
	if last := u.last(who.Name); now.Sub(last).Abs() >= usedEvery || last.Before(who.Since) && !now.Before(who.Since) {
		u.times.Store(who.Name, now)
	}
}

// last returns the zero time for a token without a known use.
func (u *uses) last(token string) time.Time {
	last, _ := u.times.Load(token)
	t, _ := last.(time.Time)
	return t
}

// LastUsed returns when this node has last let in a client with a token. It is zero if that is not known, because the
// node has started since, or because another node has let the client in.
func (a *Authority) LastUsed(token string) time.Time { return a.uses.last(token) }
