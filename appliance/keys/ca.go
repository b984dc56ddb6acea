package keys

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/tls"
)

// caKey is the registry's own CA. It also advances a lockout, which has the same record.
//
//	InUse ──rotate──▶ Published ──finish──▶ Switching ──all reachable nodes have switched──▶ InUse
//	                  old + new             new + old                                        new
//
// The second line has the certificates that clients get. The first one signs.
type caKey struct{ *Rotator }

func (caKey) name() string { return api.KeyCA }

func (c caKey) status(ctx context.Context) (key api.Key, exists bool, err error) {
	t, err := c.Node.Trust()
	if err != nil || c.Node.Peers == nil && !t.Lockout.Running() {
		return key, false, err
	}
	members, _, err := c.Node.SurveyKeys(ctx)
	if err != nil {
		return key, false, err
	}
	key = api.Key{Name: c.name(), Rotated: t.Rotated, Phase: api.KeyInUse}
	if t.Stored != nil {
		key.Awaited = namesOf(members, func(m cluster.MemberKey) bool { return !m.Current })
	}
	switch {
	case t.Lockout.Running():
		key.Phase = api.KeyLockingOut
		key.Awaited = awaitedBy(t.Lockout, members)
		key.Notes = []string{"if an awaited node does not return, repeat skerry key rotate --compromised with --remove"}
	case t.Next.Cert != nil:
		key.Phase = api.KeyPublished
		next, _ := tls.Fingerprint(t.Next.Cert) // the metadata has checksums
		key.Notes = []string{"the next CA is " + next + ". Run skerry trust on each client, with the present " +
			"fingerprint. Then run skerry key rotate ca --finish"}
	case t.Former != nil:
		key.Phase = api.KeySwitching
	case len(key.Awaited) > 0:
		key.Notes = []string{"these nodes have not confirmed the present keys, and may trust earlier ones; start or " +
			"remove them: " + strings.Join(key.Awaited, ", ")}
	}
	if c.Node.Peers == nil {
		return key, true, nil
	}
	cert, _, err := c.Node.Peers.Authority()
	if err == nil {
		key.Fingerprint, err = tls.Fingerprint(cert)
	}
	return key, true, err
}

func (c caKey) rotate(ctx context.Context, q api.KeyRotation, actor string) error {
	t, err := c.Node.Trust()
	switch {
	case err != nil:
		return err
	case c.Node.Peers == nil:
		return fmt.Errorf("%w: this registry has no CA, because it serves no TLS", api.ErrConflict)
	case t.Lockout.Running():
		return fmt.Errorf("%w: the rotation after a compromise is not finished; see skerry key list", api.ErrConflict)
	case q.Finish:
		return c.finish(ctx, t, actor)
	case t.Next.Cert != nil:
		return nil
	}
	members, err := c.surveyAfterRecording(ctx)
	if err != nil {
		return err
	}
	if err := checkKeys(members); err != nil {
		return err
	}
	if t.Next, err = tls.NewAuthority(c.Clock.Now()); err != nil {
		return err
	}
	return c.storeTrust(ctx, t, actor)
}

// finish puts the next CA into use. The former one stays published, because some nodes switch a moment later.
// Without a rotation, finish confirms a renewal.
func (c caKey) finish(ctx context.Context, t cluster.Trust, actor string) (err error) {
	switch {
	case t.Next.Cert == nil && t.Former != nil:
		return nil
	case t.Next.Cert == nil:
		return c.confirmRenewal(ctx)
	}
	if t.Former, _, err = c.Node.Peers.Authority(); err != nil {
		return err
	}
	deleted, err := c.deleteJoinTokens(ctx, actor)
	if len(deleted) > 0 {
		outcome.Warn(ctx, "these join tokens are deleted, because they name the former CA: "+strings.Join(deleted, ", "))
	}
	if err != nil {
		return err
	}
	t.Current, t.Next, t.Rotated = t.Next, tls.Authority{}, c.Clock.Now().UTC().Truncate(time.Second)
	return c.storeTrust(ctx, t, actor)
}

func (c caKey) advance(ctx context.Context, actor string) (busy bool, err error) {
	t, err := c.Node.Trust()
	switch {
	case err != nil:
		return false, err
	case t.Lockout.Running():
		return c.advanceLockout(ctx, actor)
	case t.Former == nil:
		return false, c.recordRenewal(ctx)
	}
	if behind, err := c.someBehind(ctx); behind || err != nil {
		return true, err
	}
	t.Former = nil
	return false, c.storeTrust(ctx, t, actor)
}

// A waitingCAKey is a caKey for a request, which also waits until the nodes have put the last phase into force.
type waitingCAKey struct{ caKey }

func (c waitingCAKey) advance(ctx context.Context, actor string) (busy bool, err error) {
	if busy, err := c.caKey.advance(ctx, actor); busy || err != nil {
		return busy, err
	}
	return c.someBehind(ctx)
}

// someBehind reports whether a reachable node has not put the stored keys and CA into force.
func (r *Rotator) someBehind(ctx context.Context) (bool, error) {
	members, _, err := r.Node.SurveyKeys(ctx)
	return len(namesOf(members, isBehind)) > 0, err
}

func isBehind(m cluster.MemberKey) bool { return !m.Current && !m.Away }

// storeTrust replaces the record from which t was read, together with more secrets.
func (r *Rotator) storeTrust(ctx context.Context, t cluster.Trust, actor string, more ...meta.SecretSwap) error {
	doc, err := json.Marshal(t) //nolint:gosec // stored as a secret
	if err != nil {
		return err
	}
	swap := meta.SecretSwap{Name: cluster.TrustName, Was: t.Stored, Value: doc}
	return r.Meta.SwapSecrets(ctx, append(more, swap), actor)
}

// deleteJoinTokens deletes all join tokens of nodes, and returns the IDs of those that had not expired.
func (r *Rotator) deleteJoinTokens(ctx context.Context, actor string) (valid []string, err error) {
	all, err := r.Members.Invitations(ctx)
	if err != nil {
		return nil, err
	}
	for _, i := range all {
		if err := r.Members.RevokeInvitation(ctx, i.ID, actor); err != nil && !errors.Is(err, meta.ErrNotFound) {
			return valid, err
		}
		if !i.Expired {
			valid = append(valid, i.ID)
		}
	}
	return valid, nil
}
