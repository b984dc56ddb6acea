//go:build crash

package corruption

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"testing"
)

var (
	faults  = flag.Int("faults", 10, "the number of faults for each kind of file")
	seed    = flag.Uint64("seed", 1, "the seed of the faults")
	workers = flag.Int("workers", 1, "the number of trials that run concurrently")
)

// clusterEvery gives three nodes to one trial in so many, because such a trial waits for elections. It is a prime, so
// these trials meet every kind of fault at every moment.
const clusterEvery = 19

func plans() (all []plan) {
	moments := []moment{whileStopped, afterKill, whileRunning}
	for number := range *faults {
		for _, file := range fileKinds {
			p := plan{
				number: number, nodes: 1, file: file,
				fault: faultKinds[number%len(faultKinds)], moment: moments[number%len(moments)],
			}
			if number%clusterEvery == 0 && file != spareCopy { // only a single node has a spare copy
				p.nodes = 3
			}
			if p.fault == unreadableBlock && p.moment == whileRunning { // a running node would read from the page cache
				p.moment = whileStopped
			}
			all = append(all, p)
		}
	}
	return all
}

func TestCorruptionDoesNotSpread(t *testing.T) {
	var (
		mu     sync.Mutex // guards counts
		counts = make([][outcomes]int, len(fileKinds))
		wg     sync.WaitGroup
	)
	all := plans()
	work := func(t *testing.T, worker int) {
		content := rand.New(rand.NewPCG(*seed, uint64(worker)))
		registries := map[int]*registry{1: newRegistry(t, 1, content), 3: newRegistry(t, 3, content)}
		for i := worker; i < len(all); i += *workers {
			p := all[i]
			t.Run(p.String(), func(t *testing.T) {
				var result outcome
				t.Cleanup(func() {
					if t.Failed() {
						result = wrong
					}
					mu.Lock()
					defer mu.Unlock()
					counts[slices.Index(fileKinds, p.file)][result]++
				})
				result = registries[p.nodes].run(t, p, rand.New(rand.NewPCG(*seed, uint64(i))))
			})
		}
	}
	for worker := range *workers {
		wg.Go(func() { t.Run(fmt.Sprint(worker), func(t *testing.T) { work(t, worker) }) })
	}
	wg.Wait()

	fmt.Fprintln(os.Stdout, "| File | Harmless | Repaired | Refused | Wrong within a limit | Wrong |")
	for i, c := range counts {
		fmt.Fprintf(os.Stdout, "| %s | %d | %d | %d | %d | %d |\n",
			fileKinds[i], c[harmless], c[repaired], c[refused], c[withinLimit], c[wrong])
	}
}
