package auth

import (
	"sync"
	"time"
)

// usedEvery is the precision of [Authority.LastUsed]. It is coarse, so that most requests need no write.
const usedEvery = 10 * time.Second

// lastUseTimes records when each token was last used on this node. The times are in memory only.
type lastUseTimes struct{ times sync.Map } // from the name of a token to a time.Time

func (u *lastUseTimes) record(who *Principal, now time.Time) {
	if last := u.last(who.Name); now.Sub(last).Abs() >= usedEvery || last.Before(who.Since) && !now.Before(who.Since) {
		u.times.Store(who.Name, now)
	}
}

// last returns when a token was last used, or the zero time if no use is known.
func (u *lastUseTimes) last(token string) time.Time {
	last, _ := u.times.Load(token)
	t, _ := last.(time.Time)
	return t
}

// LastUsed returns when this node last accepted the token with this name. It returns the zero time if the node has not
// accepted the token since its start. Uses on other nodes do not count.
func (a *Authority) LastUsed(token string) time.Time { return a.uses.last(token) }
