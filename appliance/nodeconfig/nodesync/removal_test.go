package nodesync_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"skerry.dev/skerry/kube"
)

// An object is what the API server says about the DaemonSet or the Service.
type object struct {
	events  []bool // of the watch; true is a deletion
	deleted bool   // at the last read
	err     error  // of the last read
}

func (w *world) Deleted(_ context.Context, r kube.Resource, _ kube.Name) (bool, error) {
	return w.objects[r.Resource].deleted, w.objects[r.Resource].err
}

func (w *world) WatchDeletion(ctx context.Context, r kube.Resource, _ kube.Name, report func(bool)) error {
	for _, deleted := range w.objects[r.Resource].events {
		report(deleted)
	}
	<-ctx.Done()
	return nil
}

// runAndStop runs a pod that cannot read the CA, until it is idle.
func (w *world) runAndStop() {
	w.failure = errors.New("timeout")
	probes, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		w.t.Fatal(err)
	}
	_ = probes.Close() // an open socket would stop the fake time
	synctest.Test(w.t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		go func() {
			synctest.Wait()
			stop()
		}()
		if err := w.Run(ctx, probes); err != nil {
			t.Error(err)
		}
	})
}

// state returns none, open or closed for the mirror of a registry.
func (w *world) state(registry string) string {
	text := w.read(certs + registry + "/hosts.toml")
	switch {
	case !strings.Contains(text, w.endpoint()):
		return "none"
	case strings.Contains(text, "server ="):
		return "closed"
	}
	return "open"
}

func TestOnlyAConfirmedDeletionCleansTheMachine(t *testing.T) {
	denied := errors.New("unauthorized")
	exists, unknown := object{events: []bool{false}}, object{events: []bool{false}, err: denied}
	gone := object{events: []bool{false, true}, err: denied}
	for name, c := range map[string]struct {
		daemonSet, service object
		mirror             string
		connected          bool
	}{
		"a restart":          {exists, exists, "closed", true},
		"an outage":          {unknown, unknown, "closed", true},
		"a wrong name":       {object{deleted: true}, exists, "closed", true},
		"created again":      {object{events: gone.events}, exists, "closed", true},
		"only the Service":   {exists, gone, "closed", true},
		"only the DaemonSet": {gone, unknown, "none", true},
		"a missed event":     {object{events: exists.events, deleted: true}, exists, "none", true},
		"everything":         {gone, gone, "none", false},
	} {
		w := newWorld(t)
		w.Mirrors, w.NoFallback, w.DaemonSet.Name = []string{"far.test"}, true, "machines"
		w.objects = map[string]object{"daemonsets": c.daemonSet, "services": c.service}
		w.sync("")
		w.runAndStop()
		address, ca := w.read("/etc/hosts") != "", w.read(certs+w.endpoint()+"/ca.crt") != ""
		if w.state("far.test") != c.mirror || address != c.connected || ca != c.connected {
			t.Errorf("%s: mirror %s, address %t, CA %t", name, w.state("far.test"), address, ca)
		}
	}
}

// In the model, a failed round can only lower the state of a mirror, and only to the wanted one.
func TestMirrorsFollowTheirModel(t *testing.T) {
	w, random := newWorld(t), rand.New(rand.NewPCG(1, 2))
	states, registries := []string{"none", "open", "closed"}, []string{"a.test", "b.test:8443"}
	model := map[string]int{}
	for step := range 80 {
		level, problem := 1+random.IntN(2), ""
		w.NoFallback, w.failure = level == 2, nil
		w.Mirrors = slices.DeleteFunc(slices.Clone(registries), func(string) bool { return random.IntN(4) == 0 })
		if random.IntN(2) == 0 {
			problem, w.failure = "timeout", errors.New("timeout")
		}
		w.sync(problem)

		for _, registry := range registries {
			switch {
			case !slices.Contains(w.Mirrors, registry):
				model[registry] = 0
			case w.failure != nil:
				model[registry] = min(model[registry], level)
			default:
				model[registry] = level
			}
			if got := w.state(registry); got != states[model[registry]] {
				t.Fatalf("step %d: %s is %s, want %s", step, registry, got, states[model[registry]])
			}
		}
	}
}

func TestAnOwnHostsFileCostsOnlyItsMirror(t *testing.T) {
	w := newWorld(t)
	w.Mirrors = []string{"own.test", "far.test"}
	w.write(certs+"own.test/hosts.toml", "# mine")
	if notes, err := w.Sync(t.Context()); err != nil || len(notes) != 1 {
		t.Errorf("notes %q, error %v", notes, err)
	}
	w.NoFallback = true
	w.sync("cannot close the fallback")
	w.want(certs+"own.test/hosts.toml", "# mine")
	w.want(certs+w.endpoint()+"/ca.crt", w.values["ca.crt"])
	if got := w.state("far.test"); got != "closed" {
		t.Errorf("the other mirror is %s", got)
	}
}
