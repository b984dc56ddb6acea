package access

import (
	"context"
	"slices"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// These match the records about the rules of a team. The first group is the namespace.
var (
	teamTagRulesAct    = lazy.Regexp(`^PUT ` + api.Prefix + `/teams/([^/?]+)/tagrules(?:\?|$)`)
	teamPolicyObject   = lazy.Regexp(`^retentionpolicy/([^/]+)/[^/]+$`)
	teamTagRulesObject = lazy.Regexp(`^namespace/([^/:]+): (?:un)?protect `)
)

// objectsAct matches the acts that change configuration objects. In other acts, the name of a repository can look like
// that of a policy.
var objectsAct = lazy.Regexp(`^sync$|^POST ` + api.Prefix + `/objects/(?:apply|delete|sync)(?:\?|$)`)

// ruleOwner returns the namespace whose own rules an activity has changed, or has tried to change. For all other
// activities, including changes of central rules, it returns "".
func ruleOwner(a api.Activity) string {
	match := teamTagRulesAct().FindStringSubmatch(a.Act)
	if objectsAct().MatchString(a.Act) {
		if match = teamPolicyObject().FindStringSubmatch(a.Object); match == nil {
			match = teamTagRulesObject().FindStringSubmatch(a.Object)
		}
	}
	if match == nil || !resource.IsNamespace(match[1]) {
		return ""
	}
	return match[1]
}

// withoutRejectedRules removes the patterns from an unsuccessful change of a team's rules. Unlike stored patterns, they
// can name other namespaces. The reason for a failure may quote them, but that for a denial does not.
func withoutRejectedRules(a api.Activity) api.Activity {
	team := ruleOwner(a)
	if team == "" || a.Done() {
		return a
	}
	if !teamPolicyObject().MatchString(a.Object) {
		a.Object = "namespace/" + team
	}
	if a.Result == "failed" {
		a.Why = "only the sender and the registry's administrators can read the reason"
	}
	return a
}

// scopeOf returns [outcome.Edit.On] for the change of a role.
func scopeOf(g api.Grant) []string {
	if auth.RoleActions(g.Role)&readOrWrite == 0 {
		return nil
	}
	return []string{g.On}
}

// scopeOfToken returns [outcome.Edit.On] for the change of a token. bindings may include those of other subjects.
func scopeOfToken(t meta.Token, bindings []meta.Binding) (on []string) {
	if namespace := namespaceOf(t); namespace != "" {
		on = append(on, namespace)
	}
	for _, b := range bindings {
		if b.Kind == meta.SubjectToken && b.Subject == t.Name && !slices.Contains(on, b.On) {
			on = append(on, scopeOf(api.Grant(b))...)
		}
	}
	return on
}

// recordToken records a change of a token without its values.
func recordToken(ctx context.Context, t meta.Token, bindings []meta.Binding, change string) {
	api.RecordEdit(ctx, outcome.Edit{Object: "token/" + t.Name, Change: change, On: scopeOfToken(t, bindings)}, nil)
}
