// Package operator configures the registry through the objects of a cluster, as OpenShift's image registry operator
// does for its registry. It also writes their status.
//
//	                ┌ bring: Config, ImagePruner, Image, their Secrets and ConfigMaps ─▶ [Registry]
//	each round      ├ observe ──▶ desired ──▶ apply: StatefulSet, routes, certificates
//	                └ tell: the status that the Registry computes for its objects ◀─ [Registry]
//
// desired is a function without a client. It turns everything that was observed into everything that must be changed.
// There is no state between two rounds, so it does not matter what happened in between, or which node runs them.
//
// The Registry copies the Secrets and ConfigMaps from a [Source], also those that its own objects name.
//
// The leader runs the rounds. While there is no leader, [ReportLeaderless] lets one of the other nodes write the health
// of the registry into the status.
//
// If OpenShift's operator runs too, the two share the objects. shared.go says when, and which of them writes what.
// standby.go has the rules for the time in which OpenShift's own registry still serves.
//
// Package resource knows what the objects mean and what their status says, because that is the same with and without a
// cluster.
package operator
