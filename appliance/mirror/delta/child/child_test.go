package child_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/mirror/delta"
	"skerry.dev/skerry/appliance/mirror/delta/child"
	"skerry.dev/skerry/appliance/mirror/delta/deltatest"
)

// describes is the digest of an old layer for which the process only describes itself.
const describes = "describe"

var process child.Process

// TestMain is also the child process.
func TestMain(m *testing.M) {
	if len(os.Args) < 3 || os.Args[1] != child.Command {
		os.Exit(m.Run())
	}
	if len(os.Args) > 3 && os.Args[3] == describes {
		child.Main(os.Args[2:]) // fails at once
		describe()
		syscall.Exit(0)
	}
	os.Exit(child.Work(os.Args[2:]))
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
	if _, err := process.Make(t.Context(), &d, old, next); err != nil {
		t.Fatal(err)
	}
	_, err := process.Apply(t.Context(), &rebuilt, old, layer(t, d.Bytes()).File, next.Size, true)
	if err != nil || !bytes.Equal(rebuilt.Bytes(), content) {
		t.Errorf("the layer is not rebuilt: %v", err)
	}
	_, err = process.Apply(t.Context(), io.Discard, old, layer(t, d.Bytes()[:20]).File, next.Size, false)
	if !errors.Is(err, delta.ErrDamaged) {
		t.Errorf("a short delta: %v", err)
	}
	next.Digest = old.Digest
	if _, err := process.Make(t.Context(), io.Discard, old, next); !errors.Is(err, child.ErrLayer) {
		t.Errorf("a damaged layer: %v", err)
	}
}

func TestTheProcessWritesNoMoreThanTheLayerHas(t *testing.T) {
	old := layer(t, []byte("abc"))
	old.Digest = describes
	var out bytes.Buffer
	_, err := process.Apply(t.Context(), &out, old, old.File, old.Size, true)
	if !errors.Is(err, delta.ErrLimit) || out.Len() > 3 {
		t.Errorf("%d bytes, %v", out.Len(), err)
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
	_, makeErr := process.Make(t.Context(), &made, old, old)
	_, applyErr := process.Apply(t.Context(), &applied, old, old.File, old.Size, false)
	_, awaitedErr := process.Apply(t.Context(), &awaited, old, old.File, old.Size, true)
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
