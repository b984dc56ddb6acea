package process_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"
	"time"

	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/process"
)

const memory = 100 << 20

// TestMain is also the process, which misbehaves in some ways.
func TestMain(m *testing.M) {
	if len(os.Args) != 3 || os.Args[1] != "child" {
		os.Exit(m.Run())
	}
	switch os.Args[2] {
	case "map":
		b, _ := syscall.Mmap(3, 0, memory, syscall.PROT_READ, syscall.MAP_SHARED|syscall.MAP_POPULATE)
		_, _ = os.Stdout.Write(b[:1])
		fallthrough
	case "spin":
		for began := time.Now(); time.Since(began) < time.Minute; {
			runtime.Gosched()
		}
	case "grow":
		b := bytes.Repeat([]byte{1}, 2*memory)
		<-time.After(time.Minute)
		os.Exit(int(b[0]) - 1)
	case "ask":
		_, _ = os.Stdout.Write(make([]byte, 1<<47))
	case "goal":
		_, _ = os.Stderr.WriteString(os.Getenv("GOMEMLIMIT"))
	case "echo":
		_, _ = io.Copy(os.Stdout, os.Stdin)
	case "die":
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
	}
	syscall.Exit(0)
}

func job(does string) process.Job {
	return process.Job{
		Args: []string{"child", does}, CPU: time.Hour,
		Memory: process.Memory{Need: memory / 2, Goal: memory, Max: memory},
		Output: func(r io.Reader) error {
			_, err := io.Copy(io.Discard, r)
			return err
		},
	}
}

func TestTheProcessEndsAtItsLimits(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "large"))
	if err := errors.Join(err, file.Truncate(memory)); err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	for _, c := range []struct {
		does, want string
		cpu        time.Duration
	}{
		{"spin", "of CPU time", 50 * time.Millisecond},
		{"map", "of CPU time", 300 * time.Millisecond}, // and not of memory
		{"grow", "MiB of memory", time.Hour},
		{"die", "signal: killed", time.Hour},
	} {
		j := job(c.does)
		j.CPU, j.Files = c.cpu, []*os.File{file}
		_, err := j.Run(t.Context())
		if err == nil || !strings.Contains(err.Error(), c.want) || errors.Is(err, plain.ErrLimit) != (c.does != "die") {
			t.Errorf("%s: %v", c.does, err)
		}
	}
}

func TestASmallMachineLowersTheLimitAndDoesNotBlameTheInput(t *testing.T) {
	for _, c := range []struct {
		does string
		free int64 // in MiB
		want string
	}{
		{"echo", 113, "113 MiB, but 114 MiB are needed"},
		{"grow", 150, "needs more than 150 MiB"},
		{"ask", 150, "needs more than 150 MiB"},
	} {
		j := job(c.does)
		j.Machine.Free = func() int64 { return c.free << 20 }
		_, err := j.Run(t.Context())
		if !errors.Is(err, process.ErrMemory) || errors.Is(err, plain.ErrLimit) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestAProcessStartsWithWhatItNeeds(t *testing.T) {
	var goal strings.Builder
	j := job("goal")
	j.Log = &goal
	j.Machine.Free = func() int64 { return j.Memory.Need + process.Reserve }
	if _, err := j.Run(t.Context()); err != nil || goal.String() != strconv.Itoa(memory/2*3/4) {
		t.Errorf("the goal of its garbage collector is %q; %v", &goal, err)
	}
}

func TestAnErrorOfInputOrOutputEndsTheProcess(t *testing.T) {
	broken := errors.New("broken")
	in, out := job("echo"), job("spin")
	in.Input = func(context.Context, io.Writer) error { return broken }
	out.Output = func(io.Reader) error { return broken }
	for _, j := range []process.Job{in, out} {
		if _, err := j.Run(t.Context()); !errors.Is(err, broken) {
			t.Errorf("%s: %v", j.Args, err)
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
		if got := process.FreeMemory(root); got != c.want {
			t.Errorf("%s: %d bytes, want %d", name, got, c.want)
		}
	}
}
