//go:build older

package deletions_test

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/test/skerry"
)

func start(t *testing.T, program, data, grace string) *skerry.Server {
	t.Helper()
	return skerry.Start(t, skerry.Options{Binary: program, Data: data, Plain: true, Args: []string{"--grace", grace}})
}

// A pair is the older and the present program, each with a copy of one registry.
type pair struct {
	*content
	older, present *skerry.Server

	state   state          // of both
	deleted map[string]int // tags, manifests and files, by job
}

func newPair(t *testing.T, c *content, data string) *pair {
	t.Helper()
	grace := pick(c.rand, "1ms", "24h")
	startCopy := func(program string) *skerry.Server {
		copied := filepath.Join(t.TempDir(), "data")
		if out, err := exec.CommandContext(t.Context(), "cp", "-a", data, copied).CombinedOutput(); err != nil {
			t.Fatalf("copy the data directory: %v: %s", err, out)
		}
		return start(t, program, copied, grace)
	}

	p := &pair{content: c, older: startCopy(*older), present: startCopy(skerry.Binary(t)), deleted: map[string]int{}}
	p.compareStates("the start")
	return p
}

// show runs a command that must change nothing, as text and as JSON.
func (p *pair) show(args ...string) {
	p.t.Helper()
	p.compareOutput(args...)
	p.compareOutput(append(slices.Clone(args), "-o", "json")...)
}

// job runs a preview and then the command itself.
func (p *pair) job(name string, args ...string) {
	p.t.Helper()
	p.show(append(slices.Clone(args), "--dry-run")...)
	if lost := p.compareStates("the preview of " + name); lost > 0 {
		p.t.Fatalf("the preview of %q has deleted %d items in both programs", args, lost)
	}

	p.compareOutput(append(slices.Clone(args), "-o", pick(p.rand, "table", "json"))...)
	p.deleted[name] += p.compareStates(strings.Join(args, " "))
}

// compareOutput runs a command with both programs. Only rm and undelete may fail, because their images may be protected
// or gone. Other equal failures would prove nothing.
func (p *pair) compareOutput(args ...string) {
	p.t.Helper()
	want, wantCode := run(p.older, args)
	got, code := run(p.present, args)
	if *verbose {
		p.t.Logf("skerry %s\n%s", strings.Join(args, " "), strings.Join(want, "\n"))
	}

	if code != wantCode || !slices.Equal(got, want) {
		p.t.Errorf("skerry %q differs; exit code %d, older program %d\n%s", args, code, wantCode, difference(want, got))
	}
	mayFail := args[0] == "rm" || args[0] == "undelete"
	if wantCode > 1 || wantCode == 1 && !mayFail {
		p.t.Fatalf("skerry %q exits with %d in the older program:\n%s", args, wantCode, strings.Join(want, "\n"))
	}
}

// compareStates returns the number of items that are gone since its last call.
func (p *pair) compareStates(after string) (lost int) {
	p.t.Helper()
	want, got := readState(p.t, p.content, p.older), readState(p.t, p.content, p.present)
	if !slices.Equal(got.lines(), want.lines()) {
		p.t.Fatalf("the registries differ after %s\n%s", after, difference(want.lines(), got.lines()))
	}

	lost = len(without(p.state.lines(), want.lines()))
	p.state = want
	return lost
}
