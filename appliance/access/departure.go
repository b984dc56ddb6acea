package access

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/meta"
)

// A departedUser is a user who was deleted, disabled or suspended, or has lost permissions (I16, ADR 144).
type departedUser struct {
	name     string
	admin    bool // the user is known to have administered the registry
	external bool // the user has no account, so the permissions are unknown
	deleted  bool
}

// isCreator reports whether an actor is the user, or a token with the name of a personal token of the user.
func (d departedUser) isCreator(actor string) bool {
	if token, is := auth.TokenOfActor(actor); is {
		return d.hasPersonalName(token)
	}
	return auth.FoldName(actor) == auth.FoldName(auth.UserActor(d.name))
}

func (d departedUser) hasPersonalName(token string) bool { return strings.HasPrefix(token, d.name+"/") }

// revokes reports whether a credential is revoked. Other tokens may be in use by CI, or travel to a site on a disk.
func (d departedUser) revokes(c credential) bool {
	switch c.kind {
	case accessToken: // old personal tokens of local administrators have no owner
		return d.deleted && (c.owner == d.name || c.owner == "" && d.hasPersonalName(c.name) && d.isCreator(c.creator))
	case joinToken:
		return d.isCreator(c.creator) // even if it has expired, because the clock may be wrong (I13)
	default:
		return false
	}
}

// remainingCredentials returns the credentials that the user may still know, apart from those that the user's own
// permissions limit.
func (d departedUser) remainingCredentials(all credentialList) credentialList {
	made := all.createdBy(d.isCreator)
	given := all.filter(func(c credential) bool { return c.kind == accessToken && d.hasPersonalName(c.name) })
	return append(made, given.without(made)...).filter(func(c credential) bool { return c.owner != d.name })
}

// A revocationReport is the result of a departure, as sentences.
type revocationReport struct{ revoked, remaining []string }

// withdraw revokes the credentials that end with a departure, and names the others. The change of the user must be
// stored already. withdraw can be repeated, and its error says so.
func (o accountOperator) withdraw(ctx context.Context, d departedUser, actor string) (w revocationReport, err error) {
	ctx = context.WithoutCancel(ctx) // the user is changed, even if the client has gone
	all, err := o.listCredentials(ctx)
	if err == nil {
		w, err = o.withdrawFrom(ctx, all, d, actor)
	}
	if err != nil {
		return w, fmt.Errorf("the change of %s was made, but credentials of this user may remain; "+
			"to revoke or list them, run skerry user edit %s --disable: %w", d.name, plain.Command(d.name), err)
	}
	return w, nil
}

func (o accountOperator) withdrawFrom(
	ctx context.Context, all credentialList, d departedUser, actor string,
) (revocationReport, error) {
	var w revocationReport
	stays, err := o.administers(d.name)
	if err != nil {
		return w, err
	}
	var ending credentialList
	if stays {
		w.remaining = []string{
			d.name + " still administers the registry. To see why, run skerry user show " + plain.Command(d.name) + ".",
		}
	} else {
		ending = all.filter(d.revokes)
	}
	if w.revoked, err = o.revokeAll(ctx, ending, actor); err != nil {
		return w, err
	}
	remains := d.remainingCredentials(all)
	w.remaining = append(w.remaining, remains.without(ending).describe(d.name)...)
	if d.admin || d.external {
		unknown := all.untraceable().without(remains).filter(func(c credential) bool { return c.owner != d.name })
		w.remaining = append(w.remaining, unknown.describe("An unknown user, perhaps "+d.name+",")...)
	}
	if d.admin && !stays {
		w.remaining = append(w.remaining, "An administrator can download backups, which contain the registry's keys. "+
			"See skerry manual keys#when-an-administrator-leaves.")
	}
	return w, nil
}

// revokeAll deletes tokens and join tokens, and returns sentences that name them.
func (o accountOperator) revokeAll(
	ctx context.Context, all credentialList, actor string,
) (sentences []string, err error) {
	for _, kind := range []struct {
		credentialKind
		revoke func(ctx context.Context, name, actor string) error
		did    string
	}{
		{joinToken, o.access.JoinTokens().RevokeInvitation, "Revoked join tokens"},
		{accessToken, o.access.Meta.DeleteToken, "Deleted personal tokens"},
	} {
		var names []string
		for _, c := range all.filter(func(c credential) bool { return c.kind == kind.credentialKind }) {
			if err := kind.revoke(ctx, c.name, actor); err != nil && !errors.Is(err, meta.ErrNotFound) {
				return nil, err
			}
			names = append(names, c.name)
		}
		if names != nil {
			sentences = append(sentences, kind.did+": "+strings.Join(names, ", ")+".")
		}
	}
	return sentences, nil
}

// administers reports whether an account can log in and administer the registry, by its flag or by a role.
func (o accountOperator) administers(name string) (bool, error) {
	who, active, err := o.access.Authority.PrincipalOf(meta.SubjectUser, name)
	return active && who.Throughout("*")&auth.Administer != 0, err
}
