package keys

import (
	"context"
	"fmt"
	"slices"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
)

// centreKey identifies a centre to its sites. A rotation is one entry, and each site follows at its next contact.
type centreKey struct{ *Rotator }

func (centreKey) name() string { return api.KeyCentre }

func (c centreKey) status(context.Context) (key api.Key, exists bool, err error) {
	s, err := c.Centre.KeyStatus()
	if err != nil || s.Fingerprint == "" {
		return key, false, err
	}
	key = api.Key{Name: c.name(), Fingerprint: s.Fingerprint, Rotated: s.Rotated, Phase: api.KeyInUse}
	if key.Awaited = slices.Concat(s.Exposed, s.Unknown, s.Behind); len(key.Awaited) > 0 {
		key.Phase = api.KeyHandover
	}
	if len(s.Exposed) > 0 {
		key.Phase = api.KeyExposed
	}
	key.Notes = s.Remains()
	if len(s.Behind) > 0 {
		key.Notes = append(key.Notes, "a site takes the new key with its next sync or disk")
	}
	return key, true, nil
}

func (c centreKey) rotate(ctx context.Context, _ api.KeyRotation, actor string) error {
	swaps, err := c.Centre.NextKey()
	if err != nil {
		return err
	}
	if swaps == nil {
		return fmt.Errorf("%w: this registry has never had a site, so it has no centre key; run the command at the centre",
			api.ErrConflict)
	}
	if err := c.Meta.SwapSecrets(ctx, swaps, actor); err != nil {
		return err
	}
	c.Log.InfoContext(ctx, "key replaced", "key", c.name())
	return nil
}

func (centreKey) advance(context.Context, string) (busy bool, err error) { return false, nil }

// freshCentreKey returns the change that replaces the centre's key without a handover, and revokes the unused tokens of
// sites. It returns nil if the registry has no such key.
func (r *Rotator) freshCentreKey() ([]meta.SecretSwap, error) { return r.Centre.FreshKey() }

// centreRemains says what an administrator must do for the sites after freshCentreKey.
func (r *Rotator) centreRemains() ([]string, error) {
	s, err := r.Centre.KeyStatus()
	return s.Remains(), err
}
