//go:build sites

package sites_test

import (
	"bufio"
	"bytes"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"skerry.dev/skerry/test/line"
	"skerry.dev/skerry/test/skerry"
)

// interrupt runs a command against the registry, and holds its requests from the nth one that begins with request. It
// calls fault at that point. It returns the output of the command, which must fail.
func (r *registry) interrupt(request string, nth int64, fault func(*os.Process), args ...string) string {
	r.t.Helper()
	var seen atomic.Int64
	reached, released, ended := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	release := sync.OnceFunc(func() { close(released) })
	defer release()
	l := line.New(r.t, nil, r.Client().Transport, r.URL)
	l.Is(func(w http.ResponseWriter, q *http.Request, registry http.Handler) {
		if strings.HasPrefix(q.Method+" "+q.URL.Path, request) && seen.Add(1) == nth {
			close(reached)
		}
		if seen.Load() >= nth {
			<-released
		}
		registry.ServeHTTP(w, q)
	})
	var out bytes.Buffer
	cmd := exec.CommandContext(r.t.Context(), r.Options.Binary, append(args, "--server", "http://"+l.Addr)...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), "SKERRY_PASSWORD="+r.Password), &out, &out
	must(r.t, cmd.Start())
	go func() { ended <- cmd.Wait() }() // ends with the test at the latest
	select {
	case <-reached:
	case err := <-ended:
		r.t.Fatalf("skerry %q has ended before the fault: %v\n%s", args, err, &out)
	}
	fault(cmd.Process)
	release()
	if <-ended == nil {
		r.t.Fatalf("skerry %q has succeeded despite the fault:\n%s", args, &out)
	}
	return out.String()
}

// release returns three images whose tags all releases have.
func release(n int) (all []string) {
	for _, tag := range []string{"a", "b", "c"} {
		all = append(all, fmt.Sprintf("team/app:%s=%[1]s%d", tag, n))
	}
	return all
}

func TestAnInterruptedReadGoesOn(t *testing.T) {
	t.Parallel()
	c, dir := start(t, skerry.Options{}), filepath.Join(t.TempDir(), "disk")
	mine := c.diskSite("mine")
	c.push(release(0)...)
	c.Must("create", "rollout", "base", "team/app")
	c.carry(dir, 3, mine)
	const blob, image = "HEAD /v2/team/app/blobs/", "PUT /v2/team/app/manifests/"
	for n, f := range []struct {
		says, request string
		nth           int64
		fault         func(*os.Process)
	}{
		{"", image, 2, func(command *os.Process) { must(t, command.Kill()) }},
		{"", image, 3, func(*os.Process) { mine.Kill() }},
		{"", blob, 5, func(command *os.Process) { mine.Kill(); must(t, command.Kill()) }},
		{"connect the disk", image, 2, func(*os.Process) { must(t, os.Rename(dir, dir+".out")) }},
		{"the disk is corrupt", blob, 5, func(*os.Process) { must(t, os.Truncate(dir+"/part-0001.tar", 1024)) }},
	} {
		old := mine.digest("team/app:a")
		c.push(release(n + 1)...)
		c.write(dir, 3, "mine")
		sound := copyOfDisk(t, dir)
		if out := mine.interrupt(f.request, f.nth, f.fault, "site", "read", dir); !strings.Contains(out, f.says) {
			t.Fatalf("fault %d: want %q in:\n%s", n, f.says, out)
		}
		if _, err := os.Stat(dir + ".out"); err == nil {
			must(t, os.Rename(dir+".out", dir)) // fails if the site has written its report where the disk had been
		}
		mine.Restart()
		mine.Run("site", "read", t.TempDir()) // makes a pass
		mine.has(release(n)...)
		mine.Must("site", "read", sound)
		mine.has(append(release(n+1), old)...)
		c.Must("site", "read", sound)
		c.shows("mine", "Ready", 3, 3)
	}
	mine.Must("check")
}

func TestAnInterruptedWriteMisleadsNoSite(t *testing.T) {
	t.Parallel()
	c, dir := start(t, skerry.Options{}), t.TempDir()
	mine := c.diskSite("mine")
	c.push(release(0)...)
	c.Must("create", "rollout", "base", "team/app")
	c.carry(dir, 3, mine)
	for n, lost := range [][]string{nil, {"part-0001.tar"}, {"unfinished.json", "centre.pub", "sites/mine.json"}} {
		c.push(release(n + 1)...)
		c.interrupt("GET /v2/team/app/blobs/", 4, func(command *os.Process) { must(t, command.Kill()) },
			"site", "write", dir, "mine")
		for _, file := range lost { // a disk that is pulled out loses the content of its newest files
			must(t, os.Truncate(filepath.Join(dir, file), 0))
		}
		mine.says(1, "site write has not finished", "site", "read", dir)
		mine.has(release(n)...)
		c.carry(dir, 3, mine)
		mine.has(release(n + 1)...)
	}
}

// smallDisk mounts a file system of so many MiB in a mount namespace that ends with the test. It returns a path that
// leads there, and a function that makes the file system read-only.
func smallDisk(t *testing.T, mebibytes int) (dir string, protect func()) {
	t.Helper()
	dir = t.TempDir()
	cmd := exec.CommandContext(t.Context(), "unshare", "--map-root-user", "--mount", "sh", "-ec",
		`mount -t tmpfs -o "size=$2m" disk "$1"; echo; read -r _; mount -o remount,bind,ro "$1"; echo; read -r _`,
		"sh", dir, fmt.Sprint(mebibytes))
	cmd.Stderr = os.Stderr
	in, err := cmd.StdinPipe()
	must(t, err)
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the context has killed it
	lines := bufio.NewReader(out)
	_, err = lines.ReadByte()
	must(t, err)
	return fmt.Sprintf("/proc/%d/root%s", cmd.Process.Pid, dir), func() {
		_, _ = fmt.Fprintln(in) // the read fails, too
		_, err := lines.ReadByte()
		must(t, err)
	}
}

// large returns the content of a layer of at least so many MiB.
func large(word string, mebibytes int) string { return strings.Repeat(word, mebibytes<<20/len(word)+1) }

func TestFullAndReadOnlyDisks(t *testing.T) {
	t.Parallel()
	c, report := start(t, skerry.Options{}), filepath.Join(t.TempDir(), "report.json")
	mine := c.diskSite("mine")
	dir, protect := smallDisk(t, 2)
	c.push("team/app:1=" + large("too large", 3))
	c.Must("create", "rollout", "base", "team/app")
	c.says(1, "make room there", "site", "write", dir, "mine")
	c.push("team/app:1=" + large("one", 1))
	c.write(dir, 1, "mine")
	if os.WriteFile(dir+"/holiday.mp4", make([]byte, 2<<20), 0o600) == nil {
		t.Fatal("the disk is not full")
	}
	mine.says(1, "add --report FILE", "site", "read", dir)
	mine.has("team/app:1=" + large("one", 1))

	c.push("team/app:1=two")
	c.write(dir, 1, "mine") // the old images make room
	protect()
	c.says(1, "read-only", "site", "write", dir, "mine")
	mine.says(1, "add --report FILE", "site", "read", dir)
	mine.Must("site", "read", "--report", report, dir)
	mine.has("team/app:1=two")
	c.Must("site", "read", "--report", report, dir)
	c.shows("mine", "Ready", 1, 1)
}

// startSmall starts a registry that has so many MiB for its blobs. It loses them when it ends.
func startSmall(t *testing.T, mebibytes int) *registry {
	t.Helper()
	data := filepath.Join(t.TempDir(), "d")
	r := &registry{t: t, Server: skerry.New(t, skerry.Options{Data: data, Env: []string{"SKERRY_DATA=" + data}})}
	program, script := r.Options.Binary, filepath.Join(t.TempDir(), "small")
	text := fmt.Sprintf(`#!/bin/sh -e
mkdir -p -m 700 %[1]q %[1]q/storage
exec unshare --map-root-user --mount sh -ec 'mount -t tmpfs -o size=%[2]dm,mode=700 blobs "$0"; exec "$@"' \
	%[1]q/storage %[3]q "$@"
`, data, mebibytes, program)
	// A file that this process has written may be busy, because a parallel test forks.
	install := exec.CommandContext(t.Context(), "sh", "-ec", `cat >"$0"; chmod 700 "$0"`, script)
	install.Stdin = strings.NewReader(text)
	must(t, install.Run())
	r.Options.Binary = script
	r.Restart()
	r.Options.Binary = program
	return r
}

func TestASiteLoadsNothingOfARolloutThatDoesNotFit(t *testing.T) {
	t.Parallel()
	c, mine, dir := start(t, skerry.Options{}), startSmall(t, 16), t.TempDir()
	mine.Must("site", "join", "--disk", c.token("add", "mine", "--disk"))
	shared := large("shared", 8) // fits only once
	c.push("big/app:1=small", "big/app:2="+large("big", 20), "team/app:1="+shared, "team/tool:1="+shared)
	c.Must("create", "rollout", "big", "big/app")
	c.Must("create", "rollout", "team", "team/app", "team/tool")
	c.write(dir, 4, "mine")
	mine.says(1, "disk full: 20 MiB needed, ", "site", "read", dir)
	mine.has("big/app:1", c.digest("big/app:1"), "team/app:1="+shared, "team/tool:1="+shared)
	c.says(0, "disk full: 20 MiB needed, ", "site", "read", dir)
	c.shows("mine", "Failed", 2, 4)

	c.push("big/app:2=" + shared)
	mine.name = "mine"
	c.carry(dir, 2, mine)
	c.shows("mine", "Ready", 4, 4)
}
