//go:build packaging

package packaging

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/mirror/delta"
	"skerry.dev/skerry/appliance/mirror/delta/deltatest"
)

// memoryLimit is how much memory the service gets while the test uses it up.
const memoryLimit = "400M"

// TestTheServiceOutlivesTheProcessOfADelta has the packaged service make deltas under systemd. During the second one,
// the memory of the service runs out, and the kernel chooses its victim.
func TestTheServiceOutlivesTheProcessOfADelta(t *testing.T) {
	t.Parallel()
	m := bootInstalled(t)
	m.run("sed", "-i", `s/^#listen: .*/listen: 127.0.0.1:5000/; s/^#disk-\(soft\|high\|critical\): .*/disk-\1: 100/`,
		"/etc/skerry/skerry.yaml")
	m.run("systemctl", "restart", "skerry")
	service := m.property("MainPID")

	small := m.pushPair(deltatest.Layer(1), deltatest.Layer(2))
	if got := m.final(small); !bytes.HasPrefix(got, []byte("skd")) {
		t.Fatalf("%d bytes came instead of a delta:\n%s", len(got), m.journal())
	}

	const size = 24 << 20 // its delta takes seconds
	layer := deltatest.Gzip(1, deltatest.Content(2, size))
	large := m.pushPair(deltatest.Gzip(1, deltatest.Content(1, size)), layer)
	order := m.curl(large)
	if err := order.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = order.Wait() }() // it gets 202, or the layer
	child := m.stopChild(service)
	m.exhaustMemory(service, child)
	if got := m.final(large); !bytes.Equal(got, layer) {
		t.Errorf("%d bytes came instead of the layer", len(got))
	}
	if log := m.journal(); !regexp.MustCompile(`delta not made.*signal: killed`).MatchString(log) {
		t.Errorf("the journal says:\n%s", log)
	}
	if now, state := m.property("MainPID"), m.property("ActiveState"); now != service || state != "active" {
		t.Errorf("the service was the process %s; now it is %s, with the process %s", service, state, now)
	}
}

func (m *machine) journal() string {
	m.t.Helper()
	return m.run("journalctl", "-u", "skerry", "-o", "cat", "--no-pager")
}

// curl is a request of the administrator for a path below the blobs of a repository.
func (m *machine) curl(path string, args ...string) *exec.Cmd {
	return exec.CommandContext(m.t.Context(), "nsenter", append([]string{
		"--target", m.init, "--net", "--", "curl", "-sS", "--fail", "--noproxy", "*",
		"--cacert", m.path(data + "/trust/ca.crt"), "--user", "admin:" + strings.TrimSpace(m.read(data+"/admin-password")),
		"https://localhost:5000/v2/team/app/blobs/" + path,
	}, args...)...)
}

// pushPair pushes two layers, and returns the path of their delta.
func (m *machine) pushPair(old, layer []byte) string {
	m.t.Helper()
	for _, blob := range [][]byte{old, layer} {
		cmd := m.curl("uploads/?digest="+digest.FromBytes(blob).String(),
			"--header", "Content-Type: application/octet-stream", "--data-binary", "@-")
		cmd.Stdin = bytes.NewReader(blob)
		finish(m.t, cmd)
	}
	return fmt.Sprint(digest.FromBytes(layer), "?deltas=", delta.Format, "&old=", digest.FromBytes(old))
}

// final repeats a request while the delta is being made. That takes long on a busy machine.
func (m *machine) final(path string) []byte {
	m.t.Helper()
	for end := time.Now().Add(5 * patience); time.Now().Before(end); { // the service answers 202 after some seconds
		if body := finish(m.t, m.curl(path)); body != "" {
			return []byte(body)
		}
	}
	m.t.Fatalf("no answer for %s:\n%s", path, m.journal())
	return nil
}

// stopChild waits until the service has a process in which all threads have the priority 19. It stops that process, and
// returns its number in the machine.
func (m *machine) stopChild(service string) (child string) {
	m.t.Helper()
	proc := "/proc/" + m.init + "/root/proc/"
	last := errYet
	m.eventually("the process of the delta has the priority 19", func() error {
		child = ""
		lists, _ := filepath.Glob(proc + service + "/task/*/children")
		for _, list := range lists {
			text, _ := os.ReadFile(list) // the thread may have ended
			child += strings.TrimSpace(string(text))
		}
		var nice []string
		threads, _ := filepath.Glob(proc + child + "/task/*/stat")
		for _, name := range threads {
			if stat, err := os.ReadFile(name); err == nil {
				nice = append(nice, strings.Fields(string(stat[bytes.LastIndexByte(stat, ')'):]))[17])
			}
		}
		score, _ := os.ReadFile(proc + child + "/oom_score_adj")
		if len(nice) == 0 {
			return last
		}
		last = fmt.Errorf("its threads have %s, and its oom_score_adj is %q", nice, score)
		if slices.ContainsFunc(nice, func(n string) bool { return n != "19" }) || string(score) != "1000\n" {
			return last
		}
		return nil
	})
	// The service may have paused the process itself, and then lets it go on.
	m.run("sh", "-c", "for _ in 1 2 3; do kill -STOP "+child+"; sleep 0.2; done")
	return child
}

// exhaustMemory limits the memory of the service, and lets another process in the same cgroup take more than that. The
// kernel kills processes until that one is gone.
func (m *machine) exhaustMemory(service, child string) {
	m.t.Helper()
	own, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		m.t.Fatal(err)
	}
	const eat = "exec dd if=/dev/zero of=/dev/null bs=1G count=1"
	var hog *exec.Cmd
	if v1 := regexp.MustCompile(`(?m)^\d+:memory:(.*)$`).FindSubmatch(own); v1 == nil {
		m.run("systemctl", "set-property", "--runtime", "skerry", "MemoryMax="+memoryLimit, "MemorySwapMax=0")
		hog = m.in("sh", "-ec", "echo $$ >/sys/fs/cgroup/system.slice/skerry.service/cgroup.procs; "+eat)
	} else {
		// The machine's systemd has no controller for memory then, and does not notice the kill. The script makes a cgroup
		// below that of the test, and removes it when it has moved the service back.
		hog = m.in("sh", "-euc", `cd /proc/self/fd/3; mkdir "$1"
			trap 'for p in $(cat "$1/cgroup.procs"); do echo $p >cgroup.procs || true; done; rmdir "$1"' EXIT
			echo $2 >"$1/memory.limit_in_bytes"; echo 0 >"$1/memory.swappiness"; echo 0 >"$1/memory.oom_control"
			for p in $3 $4; do echo $p >"$1/cgroup.procs"; done
			sh -ec "echo 0 >$1/cgroup.procs; `+eat+`"`,
			"sh", fmt.Sprint("skerry-test-", os.Getpid()), memoryLimit, service, child)
		dir, err := os.Open("/sys/fs/cgroup/memory" + string(v1[1]))
		if err != nil {
			m.t.Fatal(err)
		}
		defer dir.Close()
		hog.ExtraFiles = []*os.File{dir}
	}
	if out, err := hog.CombinedOutput(); err == nil || bytes.Contains(out, []byte("rmdir")) {
		m.t.Fatalf("%v\n%s", err, out)
	}
	m.eventually("the kernel has killed the process of the delta", func() error {
		if _, err := os.Stat("/proc/" + m.init + "/root/proc/" + child); err == nil {
			return errYet
		}
		return nil
	})
}
