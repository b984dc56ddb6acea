package keys

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/meta"
)

// retiredMax limits the retired token keys, because a cookie is tried with each. It allows a rotation every day.
const retiredMax = 100

// tokenKey signs tokens and encrypts cookies. A rotation publishes the next key, and uses it when all reachable nodes
// have it. The key before it verifies until its last token has expired.
type tokenKey struct{ *Rotator }

func (tokenKey) name() string { return api.KeyToken }

// read returns the keys, and the stored form from which they were parsed.
func (t tokenKey) read() (keys auth.TokenKeys, was []byte, err error) {
	if was, err = t.Meta.SecretOrNil(auth.TokenKeysSecret); err != nil {
		return keys, nil, err
	}
	keys, err = auth.ParseTokenKeys(was)
	return keys, was, err
}

func (t tokenKey) store(ctx context.Context, was []byte, keys auth.TokenKeys, actor string) error {
	swaps, err := tokenSwaps(was, keys)
	if err != nil {
		return err
	}
	return t.Meta.SwapSecrets(ctx, swaps, actor)
}

func tokenSwaps(was []byte, keys auth.TokenKeys) ([]meta.SecretSwap, error) {
	doc, err := json.Marshal(keys) //nolint:gosec // stored as a secret
	return []meta.SecretSwap{{Name: auth.TokenKeysSecret, Was: was, Value: doc}}, err
}

func (t tokenKey) status(ctx context.Context) (key api.Key, exists bool, err error) {
	keys, _, err := t.read()
	key = api.Key{Name: t.name(), Fingerprint: keys.Current.ID, Rotated: keys.Current.Since, Phase: api.KeyInUse}
	if keys.Next != nil {
		key.Phase = api.KeyPublished
		key.Awaited, _ = t.Cluster.Unconfirmed(ctx)
	}
	if len(keys.Retired) > 0 {
		until := keys.Retired[0].Since.Add(auth.RetiredKeyLife)
		key.Notes = []string{"tokens of earlier token keys are accepted until " + human.Time(until)}
	}
	return key, true, err
}

func (t tokenKey) rotate(ctx context.Context, _ api.KeyRotation, actor string) error {
	keys, was, err := t.read()
	if err != nil || keys.Next != nil {
		return err
	}
	if len(keys.Retired) >= retiredMax {
		oldest := keys.Retired[len(keys.Retired)-1]
		return fmt.Errorf("%w: %d earlier token keys are still valid, which is the limit; try again after %s",
			api.ErrConflict, len(keys.Retired), human.Time(oldest.Since.Add(auth.RetiredKeyLife)))
	}
	keys.Next = new(auth.NewTokenKey())
	return t.store(ctx, was, keys, actor)
}

func (t tokenKey) advance(ctx context.Context, actor string) (busy bool, err error) {
	keys, was, err := t.read()
	if err != nil {
		return false, err
	}
	if keys.Next == nil {
		return false, t.dropExpired(ctx, was, keys, actor)
	}
	reachable, away := t.Cluster.Unconfirmed(ctx)
	if len(reachable) > 0 {
		return true, nil
	}
	next := auth.TokenKeys{Current: *keys.Next, Retired: slices.Insert(keys.Retired, 0, keys.Current)}
	next.Current.Since = t.Clock.Now().UTC().Truncate(time.Second)
	next.Retired[0].Since = next.Current.Since
	if err := t.store(ctx, was, next, actor); err != nil {
		return true, err
	}
	t.Log.InfoContext(ctx, "key replaced", "key", t.name(), "fingerprint", next.Current.ID)
	if len(away) > 0 {
		outcome.Warn(ctx, "these nodes do not respond, and reject new tokens until they reach the leader again: "+
			strings.Join(away, ", "))
	}
	return false, nil
}

// dropExpired drops the retired keys whose tokens have all expired (I13).
func (t tokenKey) dropExpired(ctx context.Context, was []byte, keys auth.TokenKeys, actor string) error {
	if len(keys.Retired) == 0 || t.Clock.Doubt() != nil {
		return nil //nolint:nilerr // the status reports the clock
	}
	now, expired := t.Clock.Now().UTC().Truncate(time.Second), t.Clock.Before(auth.RetiredKeyLife)
	var kept []auth.TokenKey
	corrected := false
	for _, k := range keys.Retired {
		if k.Since.After(now.Add(time.Hour)) { // the clock was ahead, which must not prolong the life of the key
			k.Since, corrected = now, true
		}
		if k.Since.After(expired) {
			kept = append(kept, k)
		}
	}
	if !corrected && len(kept) == len(keys.Retired) {
		return nil
	}
	keys.Retired = kept
	return t.store(ctx, was, keys, actor)
}

// freshTokenKey returns the change that leaves only a new token key. So it ends all sessions and signed tokens. It also
// replaces a secret that cannot be parsed.
func (r *Rotator) freshTokenKey() ([]meta.SecretSwap, error) {
	was, err := r.Meta.SecretOrNil(auth.TokenKeysSecret)
	if err != nil {
		return nil, err
	}
	key := auth.NewTokenKey()
	key.Since = r.Clock.Now().UTC().Truncate(time.Second)
	return tokenSwaps(was, auth.TokenKeys{Current: key})
}
