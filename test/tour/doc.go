// Package tour is one acceptance test for all uses of Skerry. It sets up each feature with the manual's commands, and
// uses it once. Features stay on, so later steps meet the earlier ones.
//
//	make tour      a process from a shell, with flags
//	make kubelet   the Helm chart with three pods, with chart values
//	make vm        the package under its unit, with files in /etc/skerry
//
// The tour is an administrator at another machine, who has an address, a CA and credentials. A [Use] supplies the
// rest. The tour's own servers listen on the loopback interface.
//
// To add a feature, add a row to the table in tour.go, and write its function. If the feature has settings, a second
// function adds them before the registry starts. The uses need no change.
package tour
