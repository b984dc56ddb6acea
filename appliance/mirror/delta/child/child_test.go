package child_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/mirror/delta"
	"skerry.dev/skerry/appliance/mirror/delta/child"
	"skerry.dev/skerry/appliance/mirror/delta/deltatest"
)

// describes is the digest of an old layer for which the process only describes itself.
const describes = "describe"

// TestMain is also the child process. Besides its work, it can misbehave in some ways.
func TestMain(m *testing.M) {
	if len(os.Args) < 3 || os.Args[1] != child.Command {
		os.Exit(m.Run())
	}
	if len(os.Args) > 3 && os.Args[3] == describes {
		child.Main(os.Args[2:]) // fails at once
		describe()
		syscall.Exit(0)
	}
	switch os.Args[2] {
	case "spin":
		for began := time.Now(); time.Since(began) < time.Minute; {
			runtime.Gosched()
		}
	case "grow":
		b := bytes.Repeat([]byte{1}, 200<<20)
		<-time.After(time.Minute)
		os.Exit(int(b[0]) - 1)
	case "flood":
		_, _ = os.Stdout.Write(make([]byte, 1<<20))
	case "die":
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
	default:
		os.Exit(child.Work(os.Args[2:]))
	}
	syscall.Exit(0)
}

// describe prints the niceness of each thread, and the score for lack of memory.
func describe() {
	threads, _ := filepath.Glob("/proc/self/task/*/stat")
	for _, name := range threads {
		stat, _ := os.ReadFile(name)
		fmt.Fprint(os.Stdout, strings.Fields(string(stat[bytes.LastIndexByte(stat, ')'):]))[17], " ")
	}
	score, _ := os.ReadFile("/proc/self/oom_score_adj")
	_, _ = os.Stdout.Write(score)
}

func layer(t *testing.T, content []byte) child.Layer {
	t.Helper()
	f, err := os.Create(filepath.Join(t.TempDir(), "layer"))
	if err == nil {
		_, err = f.WriteAt(content, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	return child.Layer{File: f, Digest: digest.FromBytes(content), Size: int64(len(content))}
}

func TestTheProcessReportsItsResult(t *testing.T) {
	content := deltatest.Gzip(1, deltatest.Content(2, 50_000))
	old, next := layer(t, deltatest.Gzip(1, deltatest.Content(1, 50_000))), layer(t, content)
	var d, rebuilt bytes.Buffer
	if _, err := child.Make(t.Context(), &d, old, next); err != nil {
		t.Fatal(err)
	}
	_, err := child.Apply(t.Context(), &rebuilt, old, layer(t, d.Bytes()).File, next.Size, true)
	if err != nil || !bytes.Equal(rebuilt.Bytes(), content) {
		t.Errorf("the layer is not rebuilt: %v", err)
	}
	_, err = child.Apply(t.Context(), io.Discard, old, layer(t, d.Bytes()[:20]).File, next.Size, false)
	if !errors.Is(err, delta.ErrDamaged) {
		t.Errorf("a short delta: %v", err)
	}
	next.Digest = old.Digest
	if _, err := child.Make(t.Context(), io.Discard, old, next); !errors.Is(err, child.ErrLayer) {
		t.Errorf("a damaged layer: %v", err)
	}
}

func TestTheProcessEndsAtItsLimits(t *testing.T) {
	for _, c := range []struct {
		does, want string
		cpu        time.Duration
		memory     int64
	}{
		{"spin", "of CPU time", 50 * time.Millisecond, 1 << 40},
		{"grow", "MiB of memory", time.Hour, 100 << 20},
		{"flood", "more bytes than the layer has", time.Hour, 1 << 40},
		{"die", "signal: killed", time.Hour, 1 << 40},
	} {
		err := child.RunWithin(t.Context(), c.cpu, c.memory, 1000, io.Discard, c.does)
		if err == nil || !strings.Contains(err.Error(), c.want) || errors.Is(err, delta.ErrLimit) != (c.does != "die") {
			t.Errorf("%s: %v", c.does, err)
		}
	}
}

func TestTheProcessYieldsUnlessAClientWaits(t *testing.T) {
	own, err := syscall.Getpriority(syscall.PRIO_PROCESS, 0)
	if err != nil {
		t.Fatal(err)
	}
	old := layer(t, make([]byte, 1000))
	old.Digest = describes
	var made, applied, awaited strings.Builder
	_, makeErr := child.Make(t.Context(), &made, old, old)
	_, applyErr := child.Apply(t.Context(), &applied, old, old.File, old.Size, false)
	_, awaitedErr := child.Apply(t.Context(), &awaited, old, old.File, old.Size, true)
	if err := errors.Join(makeErr, applyErr, awaitedErr); err != nil {
		t.Fatal(err)
	}
	for i, c := range []struct{ got, nice string }{
		{made.String(), "19 "}, {applied.String(), "19 "}, {awaited.String(), fmt.Sprint(20-own, " ")},
	} {
		if !strings.HasPrefix(c.got, c.nice+c.nice) || strings.ReplaceAll(c.got, c.nice, "") != "1000\n" {
			t.Errorf("process %d: %q, want the niceness %sfor each thread, and the score 1000", i, c.got, c.nice)
		}
	}
}

func TestFreeMemoryIsTheLeastOfMachineAndCgroups(t *testing.T) {
	const v2, v1 = "sys/fs/cgroup/", "sys/fs/cgroup/memory/"
	for name, c := range map[string]struct {
		files map[string]string
		want  int64
	}{
		"no limit": {map[string]string{"proc/self/cgroup": "0::/a\n", v2 + "a/memory.max": "max\n"}, 2048},
		"a limit of the slice": {map[string]string{
			"proc/self/cgroup": "0::/a/b\n", v2 + "a/b/memory.max": "max\n", v2 + "a/memory.max": "1000\n",
			v2 + "a/memory.current": "900\n", v2 + "a/memory.stat": "anon 600\ninactive_file 200\nactive_file 100\n",
		}, 400},
		"version 1, in a container": {map[string]string{
			"proc/self/cgroup": "5:cpu:/x\n4:memory:/docker/1\n", v1 + "memory.limit_in_bytes": "1000\n",
			v1 + "memory.usage_in_bytes": "900\n", v1 + "memory.stat": "total_inactive_file 50\n",
		}, 150},
	} {
		root := fstest.MapFS{"proc/meminfo": {Data: []byte("MemTotal:  9 kB\nMemAvailable:    2 kB\n")}}
		for file, text := range c.files {
			root[file] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := child.FreeMemory(root); got != c.want {
			t.Errorf("%s: %d bytes, want %d", name, got, c.want)
		}
	}
}
