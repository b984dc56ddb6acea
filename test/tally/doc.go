// Command tally runs stages of the Makefile and counts their tests.
//
//	tally [-summary FILE] [-at-once N] STAGE[+STAGE...]...
//
// Each STAGE is a make target. Those joined by "+" are started in their order, as
// long as fewer than N run, and the arguments one after another. What "make build"
// makes must be there, because stages do not build it again.
//
// A target is run as "make -o build STAGE JSON=-json", so
// that the go test commands in it report events, which tally reads. What passed
// is told in one line per package, what failed with its whole output. After 20 s
// without output, a line shows the progress. The run ends with a summary, which also
// goes to FILE: the wall and CPU time of each stage, the failures, and the line
//
//	N passed, N failed
//
// and the exit status is 1 when anything failed. A stage without test events
// counts as one test, passed when its exit status is 0.
//
// Every way to fail is counted at least once: a test that fails, that never
// finishes because its process panicked or ran out of time, a package that does
// not build or whose process fails outside any test, and a stage that fails
// although all its tests passed. A skipped test and a test stage without tests
// prove nothing, so they are failures too.
package main
