package health

import (
	"cmp"
	"fmt"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/plain/human"
)

func rates(warnings []string) []Finding {
	if len(warnings) == 0 {
		return nil
	}
	text := warnings[0] + "."
	if len(warnings) > 1 {
		text += fmt.Sprintf(" skerry status -o json lists all %d limits.", len(warnings))
	}
	return []Finding{{Warning, "RateInBits", "A bandwidth limit may be eight times too high.", text}}
}

func upstreams(upstreams []api.UpstreamStatus) (all []Finding) {
	for _, u := range upstreams {
		if u.State == api.LineFailing {
			all = append(all, Finding{
				Warning, "UpstreamFails", u.Registry + " is unavailable. Serving cached images only.",
				"The requests have failed " + u.Reason,
			})
		}
		if u.State == api.LineRefused {
			all = append(all, Finding{
				Warning, "UpstreamRefusesLogin",
				u.Registry + " rejects the credentials. New images that need them cannot be fetched.",
				"The login has failed " + u.Reason,
			})
		}
		if u.Monthly > 0 && max(u.Used, u.Forecast) > u.Monthly {
			all = append(all, Finding{
				Warning, "BudgetLow",
				fmt.Sprintf("%s: %s of %s used this month.", u.Registry, human.Size(u.Used), human.Size(u.Monthly)),
				"When the budget is spent, only cached images are served.",
			})
		}
		if n := len(u.Failing); n > 0 {
			all = append(all, Finding{
				Warning, "MirrorsBehind", u.Registry + ": " + many(n, "mirror is", "mirrors are") + " not up to date.",
				u.Failing[0] + " (see skerry mirror status)",
			})
		}
	}
	return all
}

func webhooks(hooks []api.WebhookStatus) (all []Finding) {
	for _, hook := range hooks {
		if hook.Problem != "" {
			all = append(all, Finding{
				Warning, "WebhookFails",
				"The webhook " + hook.Name + " does not accept events: " + many(hook.Waiting, "waits", "wait") + ".",
				hook.Problem,
			})
		}
		if hook.DeadLetters > 0 {
			all = append(all, Finding{
				Note, "EventsGivenUp",
				many(hook.DeadLetters, "event was", "events were") + " given up for the webhook " + hook.Name + ".",
				"Run: " + plain.Command("skerry", "get", "webhook", hook.Name, "-o", "yaml"),
			})
		}
	}
	return all
}

func kubernetes(k *api.KubernetesStatus) (all []Finding) {
	if k == nil {
		return nil
	}
	for _, f := range []Finding{
		{Warning, "KubernetesAway", "The Kubernetes cluster is unreachable. Its last known permissions apply.", k.Error},
		{Warning, "KeysUnknown", "Service accounts cannot log in while the cluster is unreachable.", k.KeysError},
		{
			Warning, "ProjectsUnknown", "Known projects cannot pull or push, and others may get a deleted project's images.",
			k.ProjectsError,
		},
		{Warning, "TriggersFail", "Workloads are not updated to new images of their tags.", k.TriggersError},
		{
			Warning, "UsageUnknown", "For now nothing is pruned, until the cluster reports again which images it uses.",
			cmp.Or(k.InUseError, k.InUseStale),
		},
		{Warning, "ZoneUnknown", "The zone of this machine in the cluster is unknown.", k.ZoneError},
		{Warning, "PodsHeld", "Drains and updates wait, because the registry cannot spare a pod.", k.Pods.Held},
		{Note, "PodsUpdating", "Drains wait for an update of the pods.", k.Pods.Updating},
		{Warning, "HoldsInactive", "Drains and updates do not follow the state of the registry.", k.Pods.Inactive},
		{Warning, "MembersMissing", "The registry has fewer members than replicas.", k.Pods.Missing},
		{Warning, "QuorumOnOneMachine", "The loss of one machine would stop pushes.", k.Pods.OneMachine},
		{Warning, "QuorumInOneZone", "The loss of one zone would stop pushes.", k.Pods.OneZone},
	} {
		if f.Text != "" {
			all = append(all, f)
		}
	}
	return all
}
