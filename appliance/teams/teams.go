package teams

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/meta"
)

// Config has what [Teams] needs. All fields are required.
type Config struct {
	Log       *slog.Logger
	Meta      *meta.Store
	Objects   *objects.Objects
	Authority *auth.Authority
	// Admin returns the operations without any limit. Its parts are opened later.
	Admin func() api.RulesOperator
	// NextRun returns the next time on the schedule of retention.
	NextRun func() (time.Time, error)
	// WarnAboutRule warns an administrator if a new tag rule hinders a cache or a rollout.
	WarnAboutRule func(context.Context, meta.TagRule)
	// WarnOfSet warns the caller if one of the tag rules is a member of a set.
	WarnOfSet func(ctx context.Context, namespace string, rules []meta.TagRule)
}

// Teams limits the operations on rules to what a caller may do. It is safe for concurrent use.
type Teams struct {
	Config
	previews, changes *queue // of members
}

// New returns Teams.
func New(cfg Config) *Teams { return &Teams{cfg, newQueue(), newQueue()} }

// sender returns the principal of a request that has passed the access check. It is nil for the local socket.
func (t *Teams) sender(r *http.Request) (who *auth.Principal, admin bool, err error) {
	if auth.IsLocal(r) {
		return nil, true, nil
	}
	if who, err = t.Authority.Authenticate(r); err != nil {
		return nil, false, fmt.Errorf("%w: %w", api.ErrUnsure, err)
	}
	return who, who.Allow(r.Context(), auth.Administer, "") == nil, nil
}

// For is [api.Config.Member]. It also accepts administrators.
func (t *Teams) For(r *http.Request) (o api.RulesOperator, actor string, err error) {
	who, admin, err := t.sender(r)
	switch {
	case err != nil:
		return nil, "", err
	case who == nil:
		return t.Admin(), auth.ActorLocal, nil
	case admin:
		return t.Admin(), who.String(), nil
	case !slices.ContainsFunc(who.Permissions(), func(p auth.Permission) bool { return who.WorksIn(p.On) }):
		return nil, "", fmt.Errorf("%w: %s may not administer this registry, and has no role to pull and push "+
			"in a namespace", api.ErrForbidden, who)
	}
	return member{t, who}, who.String(), nil
}

const registryAdmin = "an administrator of the registry"

// WhoUnprotects returns who can change a tag rule, or "" if the sender of r can. team is the namespace that owns the
// rule, or "" for a central rule.
func (t *Teams) WhoUnprotects(r *http.Request, rule meta.TagRule) (who, team string) {
	sender, admin, senderErr := t.sender(r)
	rules, rulesErr := objects.ReadTagRules(t.Meta.DB)
	if senderErr != nil || rulesErr != nil {
		return registryAdmin, ""
	}
	if !slices.Contains(rules[""], rule) {
		team = meta.RepoName(rule.Repositories).Namespace()
	}
	switch {
	case admin:
		return "", team
	case team == "":
		return registryAdmin, ""
	case sender.Delegates(team):
		return "", team
	}
	return "an administrator of the namespace " + team, team
}
