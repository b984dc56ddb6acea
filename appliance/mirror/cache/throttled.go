package cache

import (
	"context"
	"errors"
	"io"
	"time"

	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/appliance/storage/replicate"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
)

// A registry may admit only a few connections. If background downloads hold them for hours, a pull gets 429. These
// downloads then close their connections, and resume later. The pull repeats its request meanwhile.

// giveWayFor is how long background downloads pause after a client's download has got a 429.
const giveWayFor = 30 * time.Second

// askPastJobs is [Cache.Ask] for a download. Ask gives up early if a registry has failed for some time. But if a
// background job has caused these 429s, a client gets its blob after the job has given way.
func (c *Cache) askPastJobs(ctx context.Context, at meta.Origin, urgency int, f func(remote.Repository) error) error {
	const patience = 20 * time.Second // less than the timeout of containerd
	for began := time.Now(); ; {
		err := c.Ask(ctx, at, f)
		e, _ := errors.AsType[*remote.Error](err)
		if remote.Priority(urgency) != remote.ForClient || !remote.Throttled(err) || !c.Client.HasBackgroundJob(e.From) {
			return err
		}
		pause := max(e.RetryAfter, time.Second)
		if time.Since(began)+pause > patience || !wait.For(ctx, pause) {
			return err
		}
	}
}

// noteFailure records the failure of a request for a blob.
func (l *Links) noteFailure(host string, urgency int, err error) {
	if remote.Priority(urgency) == remote.ForClient && remote.Throttled(err) {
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
