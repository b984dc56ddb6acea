package standby

import (
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"skerry.dev/skerry/appliance/api/problem"
)

// problems returns the mistakes of a migration, or else its next step. Incomplete facts lead to no step (I15).
func (f Facts) problems() []problem.Problem {
	switch {
	case !f.underWay():
		return nil
	case f.ServiceFault() != "":
		return problem.ServiceMisdirected.If(f.ServiceFault())
	case f.unread != nil:
		return unknown(f.unread)
	case f.old == nil:
		return problem.MigrationLeftovers.If(f.cleanUp())
	case f.selects(f.own):
		return append(unknown(f.unchecked), problem.MigrationUnfinished.New(f.finishOrReturn()))
	case !f.Pinned():
		return problem.MigrationAtRisk.If(run("The Service has no pin, so Skerry is not in standby. Run:", f.pinCommand()))
	}
	return append(problem.MigrationAtRisk.If(f.risks()), f.nextStep())
}

func unknown(err error) []problem.Problem { return problem.MigrationAtRisk.If(describeUnknown(err)) }

// describeUnknown returns "" for nil.
func describeUnknown(err error) string {
	if err == nil {
		return ""
	}

	text := "Skerry cannot check the migration: " + err.Error()
	if apierrors.IsForbidden(err) {
		text += "; apply the manifests of this version"
	}
	return text
}

// ServiceFault returns why the Service has the wrong pods, with the remedy. It returns "" if no fault is known.
func (f Facts) ServiceFault() string {
	fault := "The Service image-registry selects no pod"
	switch {
	case f.old == nil && f.Pinned():
		return run(fault+", because it is still pinned to the deleted registry. Run:", switchCommand)
	case f.old == nil:
		return ""
	case f.SelectsBoth():
		fault = "The Service image-registry selects both registries"
	case f.selectsNone():
	case f.Pinned() && f.namedPort:
		return run("The Service image-registry names a port that the integrated registry lacks. Run:", f.pinCommand())
	case f.noEndpoints:
		return run("The Service image-registry has no ready pod. To see why, run:", oc+"describe pods -l "+sharedLabel)
	default:
		return ""
	}

	toOld := run(fault+". To use the integrated registry, run:", f.pinCommand())
	if len(f.old.pods) == 0 {
		toOld = run(fault+". The integrated registry has no pods. To see why, run:", oc+"describe "+deployment)
	}
	return toOld + "\n" + run("To use Skerry, if it has all images, run:", checkedSwitchCommand)
}

// risks returns the preparations that were left out, or "".
func (f Facts) risks() string {
	var all []string
	if f.unchecked != nil {
		all = append(all, describeUnknown(f.unchecked))
	}
	if !f.old.paused {
		all = append(all, run("A rollout of the integrated registry would leave the Service without pods. Run:",
			oc+"rollout pause "+deployment))
	}
	if f.unguarded {
		all = append(all, run("A change of the Config could delete the integrated registry. "+
			"Add packaging/openshift/standby to your components, and run:", requireCommand+"standby && oc apply -k ."))
	}
	if f.old.repels {
		all = append(all, run("The podAntiAffinity of the integrated registry keeps Skerry off its machines. "+
			"If Skerry's pods share one machine, abort, and start again with step 2. To see the machines, run:",
			oc+"get pods -o wide -l "+sharedLabel))
	}
	return strings.Join(all, "\n")
}

// nextStep returns the next step in standby.
func (f Facts) nextStep() problem.Problem {
	switch {
	case f.fence:
		return problem.PushesPaused.New(
			run("Next, load the last images, and switch:", f.copyCommand(), loadCommand, checkedSwitchCommand) +
				"\n" + run("To resume pushes without a switch, run:", unfenceCommand))
	case f.route == "":
		return problem.Standby.New(run("Next, create a route and a password for the load:",
			oc+"extract configmap/serviceca --confirm",
			oc+"create route reencrypt "+routeName+" --service "+nodesService+" --dest-ca-cert service-ca.crt",
			oc+"annotate route/"+routeName+" haproxy.router.openshift.io/timeout=1h",
			oc+"exec -it image-registry-0 -- /usr/bin/skerry user passwd admin --generate"))
	}
	login := "skerry login " + f.route + " --username admin"
	return problem.Standby.New(run("Next, copy and load the images:", login, f.copyCommand(), loadCommand, checkCommand) +
		"\n" + run("When only recent pushes are missing, pause pushes:", fenceCommand))
}

// finishOrReturn returns the two ways on after the switch.
func (f Facts) finishOrReturn() string {
	text := run("When you no longer need the integrated registry, run:",
		requireCommand+"switched && "+checkCommand+" && "+
			oc+"delete --ignore-not-found "+deployment+" poddisruptionbudget/image-registry")
	if len(f.old.pods) == 0 {
		return text
	}

	return strings.Join([]string{
		text,
		run("If clients still have connections to it, run:", disconnectCommand),
		run("To return to it, and lose the images pushed to Skerry, run:", f.pinCommand(), unfenceCommand),
	}, "\n")
}

// cleanUp returns the steps that remain after the deletion of the integrated registry.
func (f Facts) cleanUp() string {
	var all []string
	if f.route != "" {
		all = append(all, run("The route for the load remains. Run:", oc+"delete route/"+routeName))
	}
	if f.fence {
		all = append(all, run("The fence remains, and would reject the pushes to a later integrated registry. Run:",
			awaitOldPodsCommand, unfenceCommand))
	}
	if f.lacksManifests() {
		all = append(all, run("Skerry lacks its disruption budget. Remove standby from your components, and run:",
			"oc apply -k .", resumePruningCommand))
	}
	return strings.Join(all, "\n")
}

// run returns a sentence, followed by commands on indented lines.
func run(sentence string, commands ...string) string {
	return strings.Join(slices.Concat([]string{sentence}, commands), "\n  ")
}
