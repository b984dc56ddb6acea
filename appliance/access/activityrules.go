package access

import (
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/kube/resource"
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
