// Package child makes and applies deltas in a process of its own, "skerry delta". So a hostile layer or delta costs
// that process, and not the registry.
//
// The process gets two open files and writes to a pipe. It uses one core, and has the lowest priority unless a client
// waits for it. It is the first choice of the kernel when memory runs out. The parent kills it if it uses too much
// memory or time.
package child
