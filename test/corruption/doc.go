// Package corruption puts faults into the data directory of the real binary, and compares its responses with a model
// (I14).
//
// A trial restores a registry with one node or three. It gives one file of one node a flipped bit, a zeroed block, a
// stale block or an unreadable block, while the node is stopped or running. Then it reads everything, collects the
// garbage, and reads everything again.
//
//	campaign_test.go    the choice of trials, and the table of their outcomes
//	trial_test.go       one trial, and the limits within which a response may be wrong
//	registry_test.go    the nodes, and the saved states of their data directories
//	model_test.go       the content of the registry, and the right responses
//	fault_test.go       the kinds of files and of faults
//	unreadable_test.go  a file system with an unreadable block
//
// The tests need the build tag crash, bin/skerry, /dev/fuse, and root or fusermount: make corruption. The seed fixes
// the choice of faults. It does not fix the keys and times in the files, so a failure prints its file and offset.
package corruption
