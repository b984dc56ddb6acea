//go:build cluster

package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
)

// A tagOperation is a read or a write of one tag. A tag is modelled as a register that holds a digest, or nothing.
type tagOperation struct {
	key   string
	write bool
	value string // the value of a write
}

// A history records the clients' operations on tags, with their order.
type history struct {
	clock atomic.Int64

	mu         sync.Mutex // guards the fields below
	operations []porcupine.Operation
	open       []porcupine.Operation // writes that may or may not have taken effect
	stale      int                   // the number of reads with a warning that they may be stale
}

// An outcome is the result of an operation.
type outcome int

const (
	done    outcome = iota
	refused         // had no effect, and reveals no value
	unknown
	warned // a read with a warning that it may be stale
)

// record adds an operation to the history. answer is the value that a read has returned.
func (h *history) record(client int, d tagOperation, call int64, f outcome, answer string) {
	op := porcupine.Operation{ClientId: client, Input: d, Call: call, Output: answer, Return: h.clock.Add(1)}
	h.mu.Lock()
	defer h.mu.Unlock()
	switch {
	case f == done:
		h.operations = append(h.operations, op)
	case f == warned:
		h.stale++
	case f == unknown && d.write:
		op.Return = 1 << 62
		h.open = append(h.open, op)
	}
}

// all returns the whole history. It leaves out a write of unknown outcome if no read has seen its value.
func (h *history) all() []porcupine.Operation {
	h.mu.Lock()
	defer h.mu.Unlock()
	seen := map[tagOperation]bool{}
	for _, op := range h.operations {
		if d, _ := op.Input.(tagOperation); !d.write {
			value, _ := op.Output.(string)
			seen[tagOperation{key: d.key, value: value}] = true
		}
	}
	all := slices.Clone(h.operations)
	for _, op := range h.open {
		if d, _ := op.Input.(tagOperation); seen[tagOperation{key: d.key, value: d.value}] {
			all = append(all, op)
		}
	}
	return all
}

// registers returns the model that tags must follow: independent linearizable registers (I5).
func registers() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return "" },
		Step: func(state, input, output any) (bool, any) {
			d, _ := input.(tagOperation)
			if d.write {
				return true, d.value
			}
			return output == state, state
		},
		Partition: func(all []porcupine.Operation) (parts [][]porcupine.Operation) {
			byKey := map[string][]porcupine.Operation{}
			for _, op := range all {
				d, _ := op.Input.(tagOperation)
				byKey[d.key] = append(byKey[d.key], op)
			}
			for _, ops := range byKey {
				parts = append(parts, ops)
			}
			return parts
		},
	}
}

// check fails the test unless the history of each tag is linearizable.
func (h *history) check(t testing.TB) {
	t.Helper()
	all := h.all()
	t.Logf("%d deeds with tags; %d writes of unknown fate, %d of them may have showed; %d reads said they may be stale",
		len(h.operations), len(h.open), len(all)-len(h.operations), h.stale)
	for _, ops := range registers().Partition(all) {
		d, _ := ops[0].Input.(tagOperation)
		one := registers()
		one.Partition = nil
		if result := porcupine.CheckOperationsTimeout(one, ops, time.Minute); result != porcupine.Ok {
			t.Errorf("history of %s is not linearizable: %v\n%s", d.key, result, narrate(ops))
		}
	}
}

// narrate formats a history for the message of a failed test.
func narrate(ops []porcupine.Operation) string {
	slices.SortFunc(ops, func(a, b porcupine.Operation) int { return cmp.Compare(a.Call, b.Call) })
	var text strings.Builder
	for _, op := range ops {
		d, _ := op.Input.(tagOperation)
		what := fmt.Sprintf("reads %.15q", op.Output)
		if d.write {
			what = fmt.Sprintf("writes %.15q", d.value)
		}
		fmt.Fprintf(&text, "  client %2d %7d–%7d %s\n", op.ClientId, op.Call, op.Return, what)
	}
	return text.String()
}
