package cli

import (
	"cmp"
	"encoding/json"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cli/cmdutil"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/kube/resource"
)

// showPolicies is showObjects for retention policies. The table has a row for each rule.
func showPolicies(c *cli.Context, client *api.Client, v any, items []json.RawMessage) error {
	policies, _, err := tableOf[*resource.RetentionObject](c, items)
	if err != nil {
		return err
	}
	state, err := client.Rules(c.Context)
	if err != nil {
		return err
	}
	return cmdutil.Show(c, v, func(w io.Writer) {
		cmdutil.Row(w, "NAME", "TAGS", "KEEPS", "NEXT RUN")
		var warnings []string
		if state.Stopped != "" {
			warnings = append(warnings, state.Stopped)
		}
		for _, policy := range policies {
			p := api.SummarizePolicy(policy)
			if at := slices.IndexFunc(state.Policies, func(s api.PolicySummary) bool { return s.Name == p.Name }); at >= 0 {
				p = state.Policies[at]
			}
			policyRows(w, p, state.NextRun)
			warnings = append(warnings, p.Warnings...)
		}
		for _, warning := range slices.Compact(warnings) {
			cmdutil.Row(w, "Warning: "+warning)
		}
	})
}

func policyRows(w io.Writer, p api.PolicySummary, nextRun time.Time) {
	next := human.Time(nextRun)
	switch {
	case p.Stopped:
		next = "stopped"
	case p.Suspended:
		next = "suspended"
	case nextRun.IsZero():
		next = api.Unmeasured
	}
	if len(p.Rules) == 0 {
		p.Rules = []api.RuleSummary{{Tags: "none", Keeps: "all"}}
	}
	for _, rule := range p.Rules {
		cmdutil.Row(w, "retentionpolicy/"+p.Name, rule.Tags, rule.Keeps, next)
	}
}

// newPolicyName returns the full name for a new policy. That of a member belongs to the namespace of its repositories.
func newPolicyName(c *cli.Context, client *api.Client, name string) (string, error) {
	if strings.Contains(name, "/") {
		return name, nil
	}
	if rules, err := client.Rules(c.Context); err != nil || rules.Admin {
		return name, err
	}
	namespace, err := namespaceOfPattern(cmp.Or(c.StringSlice("repositories")...))
	return namespace + "/" + name, err
}

// withNamespace adds the namespace to the name of a policy, if the user is a member of a namespace that has a policy
// with this name. For an administrator of the registry, a name without a namespace always means a central policy.
func withNamespace(c *cli.Context, client *api.Client, o objectRef) (objectRef, error) {
	if !o.kind.Delegable || strings.Contains(o.name, "/") {
		return o, nil
	}
	rules, err := client.Rules(c.Context)
	if err != nil || rules.Admin {
		return o, err
	}
	var names []string
	for _, p := range rules.Policies {
		if p.Name == p.Namespace+"/"+o.name {
			names = append(names, p.Name)
		}
	}
	if len(names) > 1 {
		return o, cmdutil.Usagef("several policies are called %s; specify one of %s", o.name, strings.Join(names, ", "))
	}
	if len(names) == 1 {
		o.name = names[0]
	}
	return o, nil
}
