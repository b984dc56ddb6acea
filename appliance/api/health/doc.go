// Package health turns the status of a node into a verdict, and into metrics. It asks no part of the registry, so a new
// command line can also judge the status of an older server.
//
// Package problem has the steps for adding a problem.
package health
