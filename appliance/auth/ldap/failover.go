package ldap

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// A targetServer is the server for one attempt.
type targetServer struct {
	server string
	last   bool // no other server is left to try
}

// responseTimeout returns the timeout for one response. It leaves time for the next server.
func (t targetServer) responseTimeout() time.Duration {
	if t.last {
		return Patience
	}
	return Patience / 2
}

// failOver calls try for each server, from the index first, until the result is not [ErrAway]. Later requests start
// after the servers that have failed.
func (c *Client) failOver(ctx context.Context, first int64, try func(targetServer) error) (err error) {
	n := int64(len(c.cfg.Servers))
	for i := range n {
		at := (first + i) % n
		failed := try(targetServer{server: c.cfg.Servers[at], last: i == n-1})
		if !errors.Is(failed, ErrAway) {
			return failed
		}
		if i == 0 {
			err = failed
		} else {
			err = fmt.Errorf("%w; %w", err, failed)
		}
		if ctx.Err() != nil { // this server did not get its full time
			break
		}
		c.first.CompareAndSwap(at, (at+1)%n)
		if errors.Is(failed, ErrRefused) { // each further server would count a wrong password
			break
		}
	}
	return err
}
