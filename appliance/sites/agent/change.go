package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
)

// pauseMax limits a pause with an end. It is ten years.
const pauseMax = 3660 * 24 * 3600

// ErrNoSite is returned by a registry that has joined no centre.
var ErrNoSite = fmt.Errorf("%w: this registry is not a site; run skerry site join, "+
	"or give the name of one of its sites",
	meta.ErrNotFound)

// Status is [api.SitesOperator.Centre]. It looks at the images, so it notices what a user has deleted just now.
func (a *Agent) Status(ctx context.Context) (s api.CentreStatus, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	p, err := a.newPass(ctx, true)
	switch {
	case p != nil: // the report has the error
		return p.status(), nil
	case err != nil:
		return s, err
	}
	return s, ErrNoSite
}

// Change is [api.SitesOperator.ChangeCentre]. After a pause or a leave, the centre changes nothing more.
func (a *Agent) Change(ctx context.Context, q api.CentreChange) (s api.CentreStatus, err error) {
	if err := a.Confirm(ctx); err != nil {
		return s, err
	}
	switch q.Action {
	case api.CentreJoin:
		if q.Disk {
			err = a.joinByDisk(ctx, q.URL, q.Token)
		} else {
			err = a.join(ctx, q.URL, q.Token)
		}
	case api.CentrePause, api.CentreResume:
		err = a.pause(ctx, q)
	case api.CentreTrust:
		err = a.trust(ctx, q.Fingerprint)
	case api.CentreLeave:
		return a.leave(ctx)
	default:
		err = fmt.Errorf("%w: action %.50q: expected join, pause, resume, trust or leave", api.ErrInvalid, q.Action)
	}
	if err != nil {
		return s, err
	}
	return a.Status(ctx)
}

func (a *Agent) pause(ctx context.Context, q api.CentreChange) error {
	if q.Seconds < 0 || q.Seconds > pauseMax {
		return fmt.Errorf("%w: a pause of %d seconds: expected at most ten years", api.ErrInvalid, q.Seconds)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.Joined() {
		return ErrNoSite
	}
	l, err := a.ledger()
	if err != nil {
		return err
	}
	if l.Paused, l.PausedUntil = q.Action == api.CentrePause, (time.Time{}); l.Paused {
		a.downloads.stop()
	}
	if l.Paused && q.Seconds > 0 {
		l.PausedUntil = a.Now().Add(time.Duration(q.Seconds) * time.Second)
	}
	a.term.hurry = true
	a.requestPass()
	return a.save(ctx, l)
}

// leave forgets the centre. All images and tags stay. It returns the name of the site and its centre.
func (a *Agent) leave(ctx context.Context) (s api.CentreStatus, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	l, err := a.login(loginSecret)
	if err != nil {
		return s, err
	}
	a.forget()
	for _, name := range []string{joinSecret, loginSecret} {
		if err := a.Meta.DeleteSecret(ctx, name); err != nil && !errors.Is(err, meta.ErrNotFound) {
			return s, err
		}
	}
	if err := a.dropLedger(ctx); err != nil || l == nil {
		return s, cmp.Or(err, ErrNoSite)
	}
	s.Name, s.Centre = l.Site, l.URL
	a.Log.InfoContext(ctx, "left the centre", "site", l.Site, "centre", l.URL)
	return s, nil
}

// dropLedger deletes the ledger and the revisions. The caller must hold a.mu.
func (a *Agent) dropLedger(ctx context.Context) error {
	if err := ledgerKind.Delete(ctx, a.Meta, "", ledgerName); err != nil {
		return err
	}
	return a.sweep(ctx, &ledger{})
}
