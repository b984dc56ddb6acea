// Package rounds lets a test run a sample of its rounds in make test, and all of them in make test-all.
//
// Call [Of] in the body of the Test function, because make all-rounds finds the tests by that call. Entire tests
// that only make all-rounds runs are in long.txt.
package rounds

import "os"

// Of returns all if the environment has ROUNDS=all, and otherwise sample. The values are usually numbers of seeds,
// faults or images.
func Of[T any](sample, all T) T {
	if os.Getenv("ROUNDS") == "all" {
		return all
	}
	return sample
}
