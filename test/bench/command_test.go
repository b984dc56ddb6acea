//go:build bench

package main_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/test/skerry"
)

// BenchmarkCommandStart runs a command and a delta worker that have nothing to do. $BEFORE names an earlier program to
// compare with.
func BenchmarkCommandStart(b *testing.B) {
	for _, command := range []string{"version", "delta"} {
		b.Run(command+"/now", func(b *testing.B) { startCommand(b, skerry.Binary(b), command) })
		if before := os.Getenv("BEFORE"); before != "" {
			b.Run(command+"/before", func(b *testing.B) { startCommand(b, before, command) })
		}
	}
}

func startCommand(b *testing.B, source, command string) {
	b.Helper()
	// How much of a program is mapped depends on how its file was written. Package managers write small pieces.
	home := b.TempDir()
	program := filepath.Join(home, "skerry")
	install := exec.CommandContext(b.Context(), "sh", "-c", `dd if="$0" of="$1" bs=32K && chmod +x "$1"`, source, program)
	if out, err := install.CombinedOutput(); err != nil {
		b.Fatalf("%v\n%s", err, out)
	}
	run := func(name string, args ...string) (words []string, cpu time.Duration) {
		cmd := exec.CommandContext(b.Context(), name, args...)
		cmd.Env = []string{"HOME=" + home, "SKERRY_DATA=" + home}
		out, err := cmd.CombinedOutput()
		if err != nil && !strings.Contains(string(out), "skerry serve") { // a worker without a task says who starts it
			b.Fatalf("%v\n%s", err, out)
		}
		return strings.Fields(string(out)), cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	}
	var total time.Duration
	for b.Loop() {
		_, cpu := run(program, command)
		total += cpu
	}
	words, _ := run("/usr/bin/time", "-f", "%M", program, command) // a direct child would inherit our peak
	peak, err := strconv.ParseFloat(words[len(words)-1], 64)
	if err != nil {
		b.Fatal(err)
	}
	b.ReportMetric(total.Seconds()*1000/float64(b.N), "cpu-ms/op")
	b.ReportMetric(peak/1024, "MiB")
}
