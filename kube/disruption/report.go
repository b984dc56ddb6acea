package disruption

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// A Report has the problems of the StatefulSet, each with its remedy. An empty field means no problem.
type Report struct {
	Held       string // why drains and updates wait
	Updating   string // the next step of a rolling update
	Inactive   string // why pods cannot be held or released
	Missing    string // the replicas that are not members
	OneMachine string // the machine that has a quorum of the voters
	OneZone    string // the zone that has a quorum of the voters
}

func (s clusterState) report() Report {
	r := Report{Held: s.explain(s.set.Own), Missing: s.missing()}
	for _, name := range s.set.Wanted() {
		r.Held = cmp.Or(r.Held, s.explain(name))
	}
	if next := s.next(); s.guarded(next) {
		r.Updating = "The update replaces pod " + next + " next."
	}
	if s.switchedOff() {
		r.Inactive = fmt.Sprintf("Holds are switched off. To switch them on, run: kubectl -n %s annotate statefulset/%s %s-",
			s.set.Namespace, s.set.Name, switchNote)
	}
	r.OneMachine = s.concentrated("machine", func(m Member) string { return s.set.Pod(m.Name).Machine })
	if r.OneMachine == "" {
		r.OneZone = s.concentrated("zone", func(m Member) string { return m.Zone })
	}
	return r
}

// missing describes the replicas that are not members. It advises to delete a claim only if the claim's node was
// removed, and no machine can run its pod.
func (s clusterState) missing() string {
	if max(len(s.Members), 1) >= s.set.Replicas {
		return ""
	}
	names := slices.DeleteFunc(s.set.Wanted(), func(name string) bool {
		return slices.ContainsFunc(s.Members, func(m Member) bool { return m.Name == name })
	})
	text := fmt.Sprintf("Of %d replicas, these have not joined: %s. ", s.set.Replicas, strings.Join(names, ", "))
	kubectl := "kubectl -n " + s.set.Namespace
	for _, name := range names {
		if s.set.Pod(name).Unschedulable && slices.Contains(s.Removed, name) {
			return text + fmt.Sprintf("No machine can run %s. If its volume was on a lost machine, run: "+
				"%s delete --wait=false pvc data-%[1]s && %[2]s delete pod %[1]s", name, kubectl)
		}
	}
	return text + fmt.Sprintf("New pods join automatically. If that takes long, "+
		"see skerry manual kubernetes-operate, and run: "+
		"%s describe pod %s", kubectl, names[0])
}

// concentrated describes the machine or zone that has a quorum of the voters. It returns "" if there is none.
func (s clusterState) concentrated(kind string, domainOf func(Member) string) string {
	voters := s.voters()
	domains := map[string][]string{}
	for _, m := range voters {
		domains[domainOf(m)] = append(domains[domainOf(m)], m.Name)
	}
	for domain, names := range domains {
		if domain != "" && len(names) > max(1, len(voters)/2) {
			return fmt.Sprintf("The %s %s has %d of %d voters: %s. Spread the pods over three %[1]ss: "+
				"see skerry manual kubernetes-operate#move-a-pod.",
				kind, domain, len(names), len(voters), strings.Join(names, ", "))
		}
	}
	return ""
}
