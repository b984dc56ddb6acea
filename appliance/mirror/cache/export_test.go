package cache

import (
	"net/http"
	"time"

	"skerry.dev/skerry/appliance/remote"
)

// UseTransport sends all requests for other registries to rt.
func (c *Cache) UseTransport(rt http.RoundTripper) (err error) {
	c.Client, err = c.newClient(func(string, bool, bool) (http.RoundTripper, error) { return rt, nil })
	return err
}

// Thin reports whether layers from a registry are worth deltas.
func (l *Links) Thin(host string) bool { return l.bandwidthScarce(host) }

// Measure returns the link that measures the speed of a registry.
func (l *Links) Measure(host string) *remote.Link { return l.measure(host) }

// Patience returns how long the delta of a layer is worth waiting for.
func (l *Links) Patience(host string, size int64) time.Duration { return l.patience(host, size) }
