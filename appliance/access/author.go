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

// These kinds of records say which other user has changed an account.
const (
	authorKind   record.Kind[author] = "PasswordAuthor" // has set the password, and so may know it
	promoterKind record.Kind[author] = "AdminAuthor"    // has made the account an administrator
)

type author struct {
	Actor string `json:"actor"`
}

// noteAuthor records who has set the password of an account.
func (o accountOperator) noteAuthor(ctx context.Context, name, actor string) {
	o.recordAuthor(ctx, authorKind, name, actor, "set the password of "+name)
}

// notePromotion records who has changed an account that did not administer the registry, if it does so now.
func (o accountOperator) notePromotion(ctx context.Context, name, actor string) {
	if is, err := o.administers(name); is || err != nil { // the record of any other account is ignored
		o.recordAuthor(ctx, promoterKind, name, actor, "made "+name+" an administrator")
	}
}

// recordAuthor records the author of a change. It only warns of a failure, because the change is stored, and the caller
// must still get a new password.
func (o accountOperator) recordAuthor(ctx context.Context, kind record.Kind[author], name, actor, did string) {
	ctx = context.WithoutCancel(ctx) // the change is stored, even if the client has gone
	var err error
	if actor == auth.UserActor(name) || actor == auth.ActorLocal {
		err = o.forgetAuthor(ctx, kind, name)
	} else {
		err = kind.Put(ctx, o.access.Meta, "", name, author{actor})
	}
	if err != nil {
		o.access.Log.WarnContext(ctx, "cannot record who changed a user", "name", name, "who", actor, "err", err)
		outcome.Warn(ctx, "the registry could not record who "+did)
	}
}

// forgetAuthor deletes the record of an account. If there is none, it writes nothing to the log.
func (o accountOperator) forgetAuthor(ctx context.Context, kind record.Kind[author], name string) error {
	if _, err := kind.Stored(o.access.Meta.DB, "", name); errors.Is(err, meta.ErrNotFound) {
		return nil
	}
	return kind.Delete(ctx, o.access.Meta, "", name)
}

// authors returns the actors of all records of a kind, by the name of the account.
func (o accountOperator) authors(kind record.Kind[author]) (map[string]string, error) {
	stored, err := kind.List(o.access.Meta.DB)
	if err != nil {
		return nil, fmt.Errorf("list who changed users: %w", err)
	}
	actors := map[string]string{}
	for _, r := range stored {
		a, err := kind.Decode(r)
		if err != nil {
			return nil, err
		}
		actors[r.Name] = a.Actor
	}
	return actors, nil
}

// changedByOthers returns a credential for each local password, and for each administrator, that has a record.
func (o accountOperator) changedByOthers(all []meta.Account) (found credentialList, err error) {
	passwords, passwordsErr := o.authors(authorKind)
	promotions, promotionsErr := o.authors(promoterKind)
	if err := errors.Join(passwordsErr, promotionsErr); err != nil {
		return nil, err
	}
	for _, a := range all {
		if _, member := auth.MemberOf(a); !member && passwords[a.Name] != "" {
			found = append(found, credential{kind: password, name: a.Name, creator: passwords[a.Name]})
		}
		if promotions[a.Name] == "" {
			continue
		}
		if is, err := o.administers(a.Name); err != nil {
			return nil, err
		} else if is {
			found = append(found, credential{kind: adminUser, name: a.Name, creator: promotions[a.Name]})
		}
	}
	return found, nil
}
