// Package stall detects operations that hang, and keeps them from blocking others.
//
// There is one rule: a component is stalled when an operation waits and none has finished for too long. A [Watch]
// applies it. [Call] limits the wait for a function that cannot be cancelled, and a [Queue] the wait for an output.
// [SyncTimes] detects a disk that responds, but slowly.
//
// A pause of the entire process, as by SIGSTOP or the snapshot of a virtual machine, is no stall. Nothing in this
// package runs while no operation waits.
package stall
