package keys

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/access"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/kube/resource"
)

// recent is the age up to which users, tokens and roles are listed for a review.
const recent = 30 * 24 * time.Hour

// report adds the keys to the result of a lockout, and all that a thief can still use (I16). failed is the error of
// the last step.
func (r *Rotator) report(ctx context.Context, done *api.KeyRotated, failed error) (err error) {
	t, err := r.Node.Trust()
	if err != nil {
		return err
	}
	members, _, err := r.Node.SurveyKeys(ctx)
	if err != nil {
		return err
	}
	if t.Lockout.Running() {
		done.Remains = append(done.Remains, unfinished(t.Lockout, members, failed))
	}
	if done.Keys, err = r.Keys(ctx); err != nil {
		return err
	}
	for i := range done.Keys {
		done.Keys[i].Notes = nil // Remains has them
	}
	done.Remains = slices.Concat(done.Remains, nodeRemains(t.Lockout, members), r.secretRemains(ctx))
	sites, sitesErr := r.centreRemains()
	stored, storedErr := r.storedRemains(ctx)
	passwords, passwordsErr := r.passwordRemains()
	done.Remains = slices.Concat(done.Remains, sites, stored, passwords)
	done.Notes, err = r.reviews(done.Password != "")
	return cmp.Or(sitesErr, storedErr, passwordsErr, err)
}

func unfinished(l cluster.Lockout, members []cluster.MemberKey, failed error) string {
	why := "it waits for " + cmp.Or(strings.Join(awaitedBy(l, members), ", "), "the removal of a node")
	if failed != nil {
		why = failed.Error()
	}
	state := "the stolen keys are STILL VALID"
	if l.Replaced {
		state = "the rotation is not finished"
	}
	return state + ": " + why + ". The leader continues; see skerry key list"
}

func nodeRemains(l cluster.Lockout, members []cluster.MemberKey) (remains []string) {
	for _, m := range members {
		switch {
		case !l.Replaced:
		case slices.Contains(l.Kept, m.Server) && m.Label != l.ID:
			remains = append(remains, fmt.Sprintf("node %s trusts the stolen keys until it reaches the leader again, and "+
				"a copy of its disk still counts as that node. If it does not return, repeat the command with --remove %s",
				m.Name, plain.Command(m.Name)))
		case !m.Current:
			remains = append(remains, "node "+m.Name+" may trust the stolen keys until it reaches the leader again")
		}
	}
	return remains
}

// secretRemains says what the operator must do about the cluster secret.
func (r *Rotator) secretRemains(ctx context.Context) []string {
	_ = r.Node.RereadSecret(ctx) // after an error, the last known secret is reported
	revoked, err := r.Node.SecretRevoked(r.Node.Secret().Sum())
	switch name := r.Node.Settings.Peers.SecretName; {
	case r.Node.Secret() == "" || !revoked && err == nil:
		return nil
	case name != "":
		return []string{"the cluster secret is revoked, but the Secret " + name + " still has it; the next join or " +
			"reload replaces it"}
	}
	return []string{"the cluster secret is revoked, so new nodes cannot join with it; make a new one with " +
		"skerry cluster secret, and give it to all nodes"}
}

// storedRemains names the credentials for other systems, which the metadata has in clear text.
func (r *Rotator) storedRemains(ctx context.Context) (remains []string, err error) {
	for _, stored := range []struct{ kind, text string }{
		{resource.SecretKind, "the thief has these Secrets; replace each credential at its source, and then here: "},
		{resource.WebhookKind, "the thief has the URLs of these webhooks; replace each URL that contains a secret: "},
	} {
		all, err := r.Meta.Resources(stored.kind)
		if err != nil {
			return nil, err
		}
		var names []string
		for _, o := range all {
			names = append(names, o.Name)
		}
		if len(names) > 0 {
			remains = append(remains, stored.text+strings.Join(names, ", "))
		}
	}
	acme, err := r.Node.Certificates("").List(ctx, "")
	if len(acme) > 0 {
		remains = append(remains, "the thief has the ACME account and the keys of its certificates; see "+
			"skerry manual keys#risks-that-remain-after-the-rotation")
	}
	if r.IsSite() {
		remains = append(remains, "the thief has the credentials of this site; at the centre, run "+
			"skerry site token --replace NAME, and join again")
	}
	return remains, err
}

// passwordRemains names the users whose passwords can be guessed from their hashes. Generated ones are too long, and
// nothing of a password in a directory is stored.
func (r *Rotator) passwordRemains() ([]string, error) {
	accounts, err := r.Meta.Accounts()
	var names []string
	for _, a := range accounts {
		if _, member := auth.MemberOf(a); !member && !auth.IsGenerated(a.Secret) {
			names = append(names, a.Name)
		}
	}
	if len(names) == 0 {
		return nil, err
	}
	return []string{"the thief can guess the chosen passwords of these users offline; replace each with " +
		"skerry user passwd: " + strings.Join(names, ", ")}, err
}

// reviews returns what the operator must check, although it need not be compromised. reset means that
// admin has a new password, so that this user needs no review.
func (r *Rotator) reviews(reset bool) (notes []string, err error) {
	if r.Node.Peers != nil {
		notes = append(notes, "clients of the registry's own CA must run skerry trust with the new fingerprint; until "+
			"then they reject this registry, and trust the thief")
	}
	stored, err := r.Meta.Access()
	var made []string
	add := func(created time.Time, what string) {
		if created.After(r.Clock.Before(recent)) {
			made = append(made, what)
		}
	}
	for _, a := range stored.Accounts {
		if !reset || a.Name != access.AdminName {
			add(a.Created, "user "+a.Name)
		}
	}
	for _, t := range stored.Tokens {
		add(t.Created, "token "+t.Name)
	}
	for _, b := range stored.Bindings {
		add(b.Created, fmt.Sprintf("role %s of %s %s", b.Role, b.Kind, b.Subject))
	}
	if len(made) > 0 {
		notes = append(notes, "the thief could have created these in the last 30 days; delete those that you do not "+
			"know: "+strings.Join(slices.Compact(made), ", "))
	}
	return append(notes,
		"read the audit log of each node for other changes since the loss",
		"if /etc/skerry is lost as well, replace the keys and the credentials in the settings",
	), err
}
