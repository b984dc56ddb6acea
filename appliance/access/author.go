package access

import (
	"context"
	"errors"
	"fmt"

	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
)

// authorKind is the kind of the records about accounts whose password another user has set, and so may know.
const authorKind record.Kind[passwordAuthor] = "PasswordAuthor"

type passwordAuthor struct {
	Actor string `json:"actor"`
}

// noteAuthor records who has set the password of an account. It only warns of a failure, because the caller must still
// get the new password.
func (o accounts) noteAuthor(ctx context.Context, name, actor string) {
	ctx = context.WithoutCancel(ctx) // the password is stored, even if the client has gone
	var err error
	if actor == auth.UserActor(name) || actor == auth.ActorLocal {
		err = o.forgetAuthor(ctx, name)
	} else {
		err = authorKind.Put(ctx, o.access.Meta, "", name, passwordAuthor{actor})
	}
	if err != nil {
		o.access.Log.WarnContext(ctx, "cannot record who set a password", "name", name, "who", actor, "err", err)
		outcome.Warn(ctx, "the registry could not record who set the password of "+name)
	}
}

// forgetAuthor deletes the record of an account. If there is none, it writes nothing to the log.
func (o accounts) forgetAuthor(ctx context.Context, name string) error {
	if _, err := authorKind.Stored(o.access.Meta.DB, "", name); errors.Is(err, meta.ErrNotFound) {
		return nil
	}
	return authorKind.Delete(ctx, o.access.Meta, "", name)
}

// passwordsSetByOthers returns a credential for each local account that has a record.
func (o accounts) passwordsSetByOthers(all []meta.Account) (found inventory, err error) {
	local := map[string]bool{}
	for _, a := range all {
		_, member := auth.MemberOf(a)
		local[a.Name] = !member
	}
	stored, err := authorKind.List(o.access.Meta.DB)
	if err != nil {
		return nil, fmt.Errorf("list passwords: %w", err)
	}
	for _, r := range stored {
		author, err := authorKind.Decode(r)
		if err != nil {
			return nil, err
		}
		if local[r.Name] {
			found = append(found, credential{kind: password, name: r.Name, creator: author.Actor})
		}
	}
	return found, nil
}
