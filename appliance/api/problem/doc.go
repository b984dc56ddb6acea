// Package problem has one type and one table for everything that the registry knows to be wrong. Package status
// collects the problems of all parts into one list. The command, the console, the metrics, the webhooks, systemd and
// the status of objects show that list, so they cannot disagree.
//
// # Adding a problem
//
//  1. Add a row with its remedy and its [End] to one of the files table*.go. Run go test -update here to write
//     problems.md.
//  2. Return it from the method Problems of the part that detects it: problem.ReloadFailed.New(text). If a field of
//     api.Status shows the problem already, return it from health.OfFields instead.
package problem
