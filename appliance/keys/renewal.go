package keys

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/tls"
)

// Each node renews the CA certificate by itself, but clients keep the former file until an operator replaces it. These
// secrets have the end of that file in Unix seconds. The hash of the CA follows their names, so a rotation voids them.
const (
	formerEndSecret    = "ca-former-end/" // for nodes that join after the renewal
	confirmedEndSecret = "ca-confirmed-end/"
)

// unconfirmedEnd returns the end of a former CA certificate that clients may still have, or the zero time.
func (r *Rotator) unconfirmedEnd(ca tls.CADates) (time.Time, error) {
	end, err := r.storedTime(formerEndSecret + ca.Hash)
	if err != nil {
		return time.Time{}, err
	}
	if ca.FormerEnd.After(end) {
		end = ca.FormerEnd
	}
	confirmed, err := r.storedTime(confirmedEndSecret + ca.Hash)
	renewed := ca.End.After(end) // false after the renewal of a wrong clock was undone
	if err != nil || !renewed || !end.After(confirmed) {
		return time.Time{}, err
	}
	return end, nil
}

// recordRenewal stores the end of the certificate that this node has renewed.
func (r *Rotator) recordRenewal(ctx context.Context) error {
	ca, _ := r.CADates()
	if ca.FormerEnd.IsZero() {
		return nil
	}
	if stored, err := r.storedTime(formerEndSecret + ca.Hash); err != nil || !ca.FormerEnd.After(stored) {
		return err
	}
	return r.storeTime(ctx, formerEndSecret+ca.Hash, ca.FormerEnd)
}

// confirmRenewal records that all clients have the renewed certificate.
func (r *Rotator) confirmRenewal(ctx context.Context) error {
	ca, _ := r.CADates()
	end, err := r.unconfirmedEnd(ca)
	if err != nil {
		return err
	}
	if end.IsZero() {
		return fmt.Errorf("%w: no rotation of the CA waits to be finished; begin one with skerry key rotate ca",
			api.ErrConflict)
	}
	return r.storeTime(ctx, confirmedEndSecret+ca.Hash, end)
}

func (r *Rotator) storeTime(ctx context.Context, secret string, t time.Time) error {
	return r.Meta.PutSecret(ctx, secret, strconv.AppendInt(nil, t.Unix(), 10))
}

// storedTime returns the zero time if the secret does not exist.
func (r *Rotator) storedTime(secret string) (time.Time, error) {
	text, err := r.Meta.SecretOrNil(secret)
	if err != nil || text == nil {
		return time.Time{}, err
	}
	seconds, err := strconv.ParseInt(string(text), 10, 64)
	return time.Unix(seconds, 0), err
}
