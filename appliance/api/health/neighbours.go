package health

import (
	"cmp"
	"fmt"
	"slices"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/plain/human"
)

func upstreams(upstreams []api.UpstreamStatus) (all []problem.Problem) {
	for _, u := range upstreams {
		if u.State == api.LineFailing {
			all = append(all, problem.UpstreamFails.New("The requests have failed "+u.Reason).
				About("upstream/"+u.Name).Titled(u.Registry+" is unavailable. Serving cached images only."))
		}
		if u.State == api.LineRefused {
			all = append(all, problem.UpstreamRefusesLogin.New("The login has failed "+u.Reason).
				About("upstream/"+u.Name).
				Titled(u.Registry+" rejects the credentials. New images that need them cannot be fetched."))
		}
		if u.Monthly > 0 && max(u.Used, u.Forecast) > u.Monthly {
			all = append(all, problem.BudgetLow.New("When the budget is spent, only cached images are served.").
				About("upstream/"+u.Name).
				Titled(fmt.Sprintf("%s: %s of %s used this month.", u.Registry, human.Size(u.Used), human.Size(u.Monthly))))
		}
		if n := len(u.Failing); n > 0 {
			all = append(all, problem.MirrorsBehind.New(u.Failing[0]+" (see skerry mirror status)").
				About("upstream/"+u.Name).Affecting(problem.NamesBefore(": ", u.Failing)...).
				Titled(u.Registry+": "+human.Count(n, "mirror is", "mirrors are")+" not up to date."))
		}
	}
	return all
}

func zones(links []api.LineStatus) (all []problem.Problem) {
	for _, z := range links {
		if z.Monthly > 0 && max(z.Used, z.Forecast) > z.Monthly {
			all = append(all, problem.ZoneBudgetLow.New("When the budget is spent, replication waits for the next month.").
				About("zone/"+z.Name).
				Titled(fmt.Sprintf("Zone %s: %s of %s used this month.", z.Name, human.Size(z.Used), human.Size(z.Monthly))))
		}
	}
	return all
}

func webhooks(hooks []api.WebhookStatus) (all []problem.Problem) {
	for _, hook := range hooks {
		if hook.Problem != "" {
			title := "The webhook " + hook.Name + " cannot get events."
			if hook.Waiting > 0 {
				title = "The webhook " + hook.Name + " does not accept events: " + human.Count(hook.Waiting, "waits", "wait") + "."
			}
			all = append(all, problem.WebhookFails.New(hook.Problem).About("webhook/"+hook.Name).Titled(title))
		}
		if hook.DeadLetters > 0 {
			remedy := "Run: " + plain.Command("skerry", "get", "webhook", hook.Name, "-o", "yaml")
			all = append(all, problem.EventsGivenUp.New(remedy).About("webhook/"+hook.Name).
				Titled(human.Count(hook.DeadLetters, "event was", "events were")+" given up for the webhook "+hook.Name+"."))
		}
	}
	return all
}

func kubernetes(k *api.KubernetesStatus) []problem.Problem {
	if k == nil {
		return nil
	}
	return slices.Concat(
		problem.KubernetesAway.If(k.Error),
		problem.KeysUnknown.If(k.KeysError),
		problem.ProjectsUnknown.If(k.ProjectsError),
		problem.TriggersFail.If(k.TriggersError),
		problem.UsageUnknown.If(cmp.Or(k.InUseError, k.InUseStale)),
		problem.ZoneUnknown.If(k.ZoneError),
		problem.PodsHeld.If(k.Pods.Held),
		problem.PodsUpdating.If(k.Pods.Updating),
		problem.HoldsInactive.If(k.Pods.Inactive),
		problem.MembersMissing.If(k.Pods.Missing),
		problem.QuorumOnOneMachine.If(k.Pods.OneMachine),
		problem.QuorumInOneZone.If(k.Pods.OneZone),
	)
}
