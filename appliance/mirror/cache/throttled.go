package cache

import (
	"io"
	"time"

	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/storage/replicate"
)

// A registry may admit only a few connections. If background downloads hold them for hours, a pull is rejected. These
// downloads then close their connections, and resume later. The pull repeats its request meanwhile.

// giveWayFor is how long background downloads pause after a client's download was rejected.
const giveWayFor = 30 * time.Second

// noteFailure records the failure of a request for a blob.
func (l *Links) noteFailure(host string, urgency int, err error) {
	if remote.Priority(urgency) == remote.ForClient && remote.Overloaded(err) {
		l.throttled.Add(host, time.Now())
	}
}

// givingWay returns how long a download with that urgency must leave a registry to clients.
func (l *Links) givingWay(host string, urgency int) time.Duration {
	if remote.Priority(urgency) < remote.ForImage {
		return 0
	}
	at, is := l.throttled.Get(host)
	if !is {
		return 0
	}
	return max(giveWayFor-time.Since(at), 0)
}

// A yieldingBody ends with a [*replicate.LaterError] if its download must give way.
type yieldingBody struct {
	io.ReadCloser
	links   *Links
	host    string
	urgency int
}

// Read implements [io.Reader].
func (b yieldingBody) Read(p []byte) (int, error) {
	if pause := b.links.givingWay(b.host, b.urgency); pause > 0 {
		return 0, &replicate.LaterError{After: pause}
	}
	return b.ReadCloser.Read(p)
}
