//go:build system && !race

package meta_test

import (
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// firstReleaseLevel is the level of 1.0.0. Its logs have the commands that later releases have revised.
const firstReleaseLevel = 8

// TestReleasedCommandsDoWhatTheyDid gives the same logs to the last release and to the present code. After each
// command, both must have the same result and the same digest of their metadata (I10).
func TestReleasedCommandsDoWhatTheyDid(t *testing.T) {
	then, now := replayer(t, releasedSources(t)), replayer(t, "..")
	level, err := strconv.Atoi(then(nil)[0])
	if err != nil {
		t.Fatal(err)
	}
	done, refusals := map[string]bool{}, map[int]bool{}
	var logs [][][]byte
	for _, log := range [][][]byte{everyCommand(t), everyRefusal(t)} {
		logs = append(logs, meta.AsOfLevel(log, level), meta.AsOfLevel(log, firstReleaseLevel))
	}
	for n, log := range logs {
		log = withRepetitions(log, uint64(n))
		want, got := then(log)[1:], now(log)[1:]
		for i, command := range log {
			kind := meta.CommandName(command)
			if got[i] != want[i] {
				t.Fatalf("log %d, entry %d, %s %x:\n now %s\nthen %s", n, i+1, kind, command, got[i], want[i])
			}
			result, _, _ := strings.Cut(got[i], " ")
			code := meta.ResultCode(result)
			done[kind], refusals[code] = done[kind] || code == 0, true
		}
	}
	for _, c := range meta.CommandTypes() {
		if c.Level <= level && !done[c.Name] {
			t.Errorf("no command %s succeeded", c.Name)
		}
	}
	for code := range meta.ResultCodes {
		if !refusals[code] {
			t.Errorf("no command had the result %d", code)
		}
	}
}

// releasedSources returns a directory with the sources of the last release, and with the program replay.
func releasedSources(t *testing.T) string {
	commit, err := os.ReadFile("../test/cluster/upgraded-from")
	if err != nil {
		t.Fatal(err)
	}
	dir, archive := t.TempDir(), filepath.Join(t.TempDir(), "release.tar")
	output(t, exec.Command("git", "-C", "..", "archive", "-o", archive, strings.TrimSpace(string(commit))))
	output(t, exec.Command("tar", "-xf", archive, "-C", dir))
	output(t, exec.Command("cp", "-R", "testdata/replay", filepath.Join(dir, "meta/testdata")))
	return dir
}

// replayer builds testdata/replay from the sources in root, and returns a function that runs it.
func replayer(t *testing.T, root string) func(log [][]byte) []string {
	program := filepath.Join(t.TempDir(), "replay")
	output(t, exec.Command("go", "build", "-C", root, "-buildvcs=false", "-trimpath", "-o", program,
		"./meta/testdata/replay"))
	return func(log [][]byte) []string {
		var lines strings.Builder
		for _, command := range log {
			fmt.Fprintln(&lines, hex.EncodeToString(command))
		}
		replay := exec.Command(program, t.TempDir())
		replay.Stdin = strings.NewReader(lines.String())
		return strings.Split(output(t, replay), "\n")
	}
}

func output(t *testing.T, c *exec.Cmd) string {
	t.Helper()
	var stderr strings.Builder
	c.Stderr = &stderr
	out, err := c.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", c, err, &stderr)
	}
	return string(out)
}

// withRepetitions appends the commands of a log twice more, in random orders. Out of their order, many are refused.
// At the end comes each command with a time that no command may have.
func withRepetitions(log [][]byte, seed uint64) [][]byte {
	again := slices.Concat(log, log)
	rand.New(rand.NewPCG(seed, 0)).Shuffle(len(again), func(i, j int) { again[i], again[j] = again[j], again[i] })
	for _, command := range log {
		again = append(again, meta.WithTime(command, -1))
	}
	return append(log, again...)
}

// everyRefusal is a log with the refusals that random histories do not meet.
func everyRefusal(t *testing.T) [][]byte {
	w := newWorld(t)
	ctx := t.Context()
	w.node("first", "")
	w.must(w.SetQuotas(ctx, []meta.Quota{{Name: "q", Namespace: "a", Tags: 1}}, "root"))
	w.push(image("a/app", "one", []meta.Tag{"v1"}, "layer"))
	w.must(w.DeleteTag(ctx, "a/app", "v1", "ann"))
	w.push(manifest("a/app", "two", []meta.Tag{"v2"}))
	_, undelete := w.UndeleteTag(ctx, "a/app", "v1", "ann")
	_, old := w.PutNode(ctx, meta.Node{Server: "old.disk", Name: "old", Level: 1}, "")
	for _, err := range []error{
		undelete, old,
		w.PutManifest(ctx, manifest("a/app", "three", []meta.Tag{"v3"})),
		w.in(meta.FirstNode, images).LinkBlob(ctx, "a", digest.FromString("in a bucket"), 1, "ann"),
		w.AddHolder(ctx, 9, []digest.Digest{digest.FromString("layer")}),
	} {
		if err == nil {
			t.Error("a command was not refused")
		}
	}
	return w.log
}
