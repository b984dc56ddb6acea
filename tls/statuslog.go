package tls

import (
	"context"
	"errors"
	"log/slog"
	"sync"
)

// Names of the parts in a statusLog. The host name follows partACME and partHost.
const (
	partAuthority = "authority"
	partSelf      = "own CA"
	partFiles     = "files"
	partClients   = "client CA"
	partACME      = "acme "
	partHost      = "host "
)

// A statusLog has the current error of each part. It logs each change once.
type statusLog struct {
	log *slog.Logger

	mu      sync.Mutex // guards trouble; held only briefly
	trouble map[string]string
}

func newStatusLog(log *slog.Logger) *statusLog {
	return &statusLog{log: log, trouble: map[string]string{}}
}

// note records the result of a part. It logs an error that is new, and the end of an error.
func (d *statusLog) note(ctx context.Context, part string, err error) {
	was, changed := d.set(part, err)
	switch {
	case !changed:
	case errors.As(err, new(refusedError)):
		d.log.WarnContext(ctx, "clients reject the certificate", "part", part, "err", err)
	case err != nil:
		d.log.WarnContext(ctx, "cannot refresh certificate", "part", part, "err", err)
	case was != "":
		d.log.InfoContext(ctx, "certificate refresh works again", "part", part)
	}
}

// start is note for the start, which has no context.
func (d *statusLog) start(part string, err error) { d.note(context.Background(), part, err) }

// set records the result of a part without logging it. The caller reports the error itself.
func (d *statusLog) set(part string, err error) (was string, changed bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	was = d.trouble[part]
	if err == nil {
		delete(d.trouble, part)
		return was, was != ""
	}
	d.trouble[part] = err.Error()
	return was, was != err.Error()
}

// of returns the current error of a part, or "".
func (d *statusLog) of(part string) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.trouble[part]
}
