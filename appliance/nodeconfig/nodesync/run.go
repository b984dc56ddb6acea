package nodesync

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/wait"
)

const syncEvery = 10 * time.Second

// Run repeats [Syncer.Sync] until ctx ends, and serves the last result to probes. It returns an error if a mounted file
// was replaced on the machine, as by sed -i. Only a new container gets the new file. At its end, Run cleans the machine
// if the DaemonSet was deleted.
func (s Syncer) Run(ctx context.Context, probes net.Listener) (err error) {
	finish := s.watchRemoval(ctx)
	defer func() { err = errors.Join(err, finish()) }()

	var ready readiness
	server := &http.Server{Handler: &ready, ReadHeaderTimeout: roundMax}
	defer server.Close()
	go func() { _ = server.Serve(probes) }() // Close ends it; after any other error, the probes fail

	var logged []string
	mounted := s.mountSources()
	for slices.Equal(s.mountSources(), mounted) {
		notes, err := s.Sync(ctx)
		if err == nil && !slices.Equal(notes, logged) {
			for _, note := range notes {
				s.Log.WarnContext(ctx, "mirror bypassed", "reason", note)
			}
			logged = notes
		}
		changed := ready.set(err)
		switch {
		case !changed || ctx.Err() != nil:
		case err != nil:
			s.Log.WarnContext(ctx, "machine not connected", "err", err)
			s.warnOfClosedFallback(ctx)
		default:
			s.Log.InfoContext(ctx, "machine connected", "registry", s.host())
		}
		if !wait.For(ctx, syncEvery) {
			return nil
		}
	}
	return errors.New("a mounted file was replaced on the machine: exiting, so that kubelet mounts the new one")
}

func (s Syncer) warnOfClosedFallback(ctx context.Context) {
	if s.NoFallback {
		s.Log.WarnContext(ctx, "fallback not reopened",
			"remedy", "if you have removed Skerry, delete this DaemonSet, or "+cleanUpStep)
	}
}

// mountSources returns the source of each mount below the machine's root. The kernel changes a source when its file
// is renamed or deleted.
func (s Syncer) mountSources() (sources []string) {
	mounts, _ := os.ReadFile("/proc/self/mountinfo") // each container has it
	for line := range strings.Lines(string(mounts)) {
		f := strings.Fields(line) // ID PARENT DEVICE ROOT POINT …
		if len(f) > 4 && strings.HasPrefix(f[4], s.Machine.Root+"/") {
			sources = append(sources, f[3])
		}
	}
	return sources
}

// readiness serves the result of the last round. The zero value is not ready.
type readiness struct{ last atomic.Pointer[error] }

// set stores a result, and reports whether it differs from the previous one.
func (r *readiness) set(err error) (changed bool) {
	before := r.last.Swap(&err)
	return before == nil || fmt.Sprint(*before) != fmt.Sprint(err)
}

func (r *readiness) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	if last := r.last.Load(); last == nil || *last != nil {
		http.Error(w, "the machine is not connected: see the log of this pod", http.StatusServiceUnavailable)
	}
}
