// Package health turns the status of a node into a verdict, and into metrics. It asks no part of the registry, so a
// command can also use it.
//
// Package problem has the steps for adding a problem.
package health
