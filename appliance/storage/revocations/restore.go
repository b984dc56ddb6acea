package revocations

import (
	"errors"
	"maps"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/times"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// ErrCompromised is returned for a snapshot whose keys were replaced after a compromise.
var ErrCompromised = errors.New("its keys were stolen, and skerry key rotate --compromised has replaced them since")

// Applied is the result of [Apply].
type Applied struct {
	// KnownUntil is the time of the newest file. Later revocations are unknown.
	KnownUntil time.Time `json:"knownUntil"`
	Changes    []Change  `json:"changes"`
	// AdminPassword is the new password of [auth.AdminName], if no administrator would have been left.
	AdminPassword string `json:"-"`
}

// Apply takes from a restored database what one of the files shows to be revoked, and ends all sessions. The files must
// be in the order of their age. Those of other branches are the files for which follows returns false. The log of db
// must not have begun.
//
// Apply changes nothing if it returns [ErrUnreadable] or [ErrCompromised].
func Apply(db *meta.DB, files []File, follows func(File) bool) (done Applied, err error) {
	key, sealer, err := keysOf(db)
	if err != nil {
		return done, err
	}
	stored, err := readBans(db)
	if err != nil {
		return done, err
	}
	access, err := db.Access()
	if err != nil {
		return done, err
	}

	r := newRevoker(access, key)
	hadAdministrator := r.hasAdministrator()
	later := bans{Blocks: map[string][]byte{}}

	for _, f := range files {
		present, err := f.open(sealer)
		if err != nil {
			return done, err
		}
		if !follows(f) {
			present = inForceOf(r.Access, key).withChangesOf(present)
		}
		if present.Lockout != "" && present.Lockout != stored.Lockout {
			return done, ErrCompromised
		}

		r.revoke(present)
		maps.Copy(later.Blocks, present.Blocks)
		later.Epochs = append(later.Epochs, present.Epochs...)
		done.KnownUntil = times.Later(done.KnownUntil, f.Written)
	}
	if hadAdministrator && !r.hasAdministrator() {
		done.AdminPassword = r.resetAdmin()
	}

	done.Changes = append([]Change{}, r.changes...)
	var blocks []meta.Resource
	for _, name := range slices.Sorted(maps.Keys(later.Blocks)) {
		blocks = append(blocks, meta.Resource{Kind: resource.BlockKind, Name: name, Doc: later.Blocks[name]})
		if stored.Blocks[name] == nil {
			done.Changes = append(done.Changes, Change{"block", name, "added"})
		}
	}
	return done, db.ResetAccess(r.Access, blocks, append(later.Epochs, auth.SignOutOfAll(time.Now())))
}
