// Package child makes and applies deltas in a process of its own, "skerry delta". So a hostile layer or delta costs
// that process, and not the registry.
//
// The process gets two open files and writes to a pipe. Package process runs it.
package child
