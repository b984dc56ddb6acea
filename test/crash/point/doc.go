// Package point names the instants of the durable sequences at which a crash
// is worth trying.
//
// Production code calls [At] between two steps of such a sequence. In the
// program as it is built, the call does nothing. In the copy that test/crash arms,
// it kills the process at the point that the environment variable
// SKERRY_CRASH_AT names, so that the test can reopen what was left.
//
// Every package may import this one; it imports nothing of ours.
package point
