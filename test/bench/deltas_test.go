//go:build bench

package main_test

import (
	"bufio"
	"compress/gzip"
	"context"
	_ "crypto/sha256" // for digests
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/test/skerry"
)

const (
	// exitUnlike is the exit code of skerry delta for layers that gain nothing.
	exitUnlike = 3
	// deltaPeakMax is the most resident memory of a sender or a receiver, in MB.
	deltaPeakMax = 250
	// A layer is rebuilt up to rebuilds times, until the runs have taken rebuildTime. The fastest one counts.
	rebuilds, rebuildTime = 3, 3 * time.Second
)

// deltaGoals are the sizes of deltas, in percent of the layer, for which the format was designed. A delta may be a
// twentieth larger. The pair debian has no goal, because its packages change.
var deltaGoals = map[string]float64{
	"postgresql go6": 11.4, "postgresql klauspost": 15.9, "typescript go6": 0.08, "typescript klauspost": 0.9,
	"traefik-stripped go6": 22.8, "maven gzip": 4.6,
}

// BenchmarkDeltas prints the table of deltas for the manual; make bench-deltas sets its variables. It lets the program
// make and apply each delta as a registry does. It fails if a rebuilt layer differs, if a delta misses its goal, or if
// a process takes too much memory.
func BenchmarkDeltas(b *testing.B) {
	fmt.Fprintln(os.Stdout, "| Layer | Compressor | MB | Delta, MB | % | Make, s | Peak, MB | Rebuild, MB/s | Peak, MB "+
		"| `zstd --patch-from`, MB |\n|---|---|---|---|---|---|---|---|---|---|")
	for pair := range strings.FieldsSeq(os.Getenv("PAIRS")) {
		name := filepath.Join(os.Getenv("TARS"), pair)
		patch, err := kept(name+".patch", func(out io.Writer) error {
			cmd := exec.CommandContext(b.Context(), "zstd", "-q", "-9", "-c", "--patch-from", name+".old.tar", name+".new.tar")
			cmd.Stdout = out
			return cmd.Run()
		})
		patchMB := blobOf(b, patch, err).mb()
		for compressor := range strings.SplitSeq(os.Getenv("COMPRESSORS"), ",") {
			var layers [2]blobFile
			for i, tar := range []string{name + ".old.tar", name + ".new.tar"} {
				path, err := layerFile(b.Context(), tar, compressor)
				layers[i] = blobOf(b, path, err)
			}
			cells := measure(b, pair+" "+compressor, layers[0], layers[1])
			fmt.Fprintf(os.Stdout, "| %s | %s | %.1f | %s | %.3f |\n", pair, compressor, layers[1].mb(), cells, patchMB)
		}
	}
}

// measure returns the cells about the delta between two layers.
func measure(b *testing.B, name string, old, layer blobFile) string {
	b.Helper()
	dir := b.TempDir()
	defer os.RemoveAll(dir) // a large layer must not wait for the end of the benchmark
	d, made := work(b, filepath.Join(dir, "delta"), old, layer, "make", layer.digest.String())
	if made.unlike {
		return fmt.Sprintf("whole | 100 | %.1f | %d | – | –", made.cpu.Seconds(), made.peak)
	}
	percent := 100 * d.mb() / layer.mb()
	if goal, has := deltaGoals[name]; has && percent > 1.05*goal {
		b.Errorf("%s: the delta has %.2f %% of the layer, but the goal is %.2f %%", name, percent, goal)
	}
	best := cost{cpu: time.Hour}
	for i, spent := 0, time.Duration(0); i < rebuilds && spent < rebuildTime; i++ {
		got, c := work(b, filepath.Join(dir, "layer"), old, d, "apply", strconv.FormatInt(layer.size, 10))
		if got.digest != layer.digest {
			b.Fatalf("%s: the rebuilt layer has other bytes", name)
		}
		best.cpu, best.peak, spent = min(best.cpu, c.cpu), max(best.peak, c.peak), spent+c.cpu
	}
	return fmt.Sprintf("%.3f | %.2f | %.1f | %d | %.0f | %d",
		d.mb(), percent, made.cpu.Seconds(), made.peak, layer.mb()/best.cpu.Seconds(), best.peak)
}

// A blobFile is a layer or a delta. The benchmark keeps none in memory, because the kernel counts the memory of the
// parent toward the peak of a new process.
type blobFile struct {
	path   string
	digest digest.Digest
	size   int64
}

func (f blobFile) mb() float64 { return float64(f.size) / 1e6 }

// blobOf describes a file that was just written, with that error.
func blobOf(b *testing.B, path string, err error) blobFile {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
	f, d := openFile(b, path), digest.Canonical.Digester()
	defer f.Close()
	size, err := io.Copy(d.Hash(), f)
	if err != nil {
		b.Fatal(err)
	}
	return blobFile{path, d.Digest(), size}
}

func openFile(b *testing.B, path string) *os.File {
	b.Helper()
	f, err := os.Open(path)
	if err != nil {
		b.Fatal(err)
	}
	return f
}

// create writes a file, which gets its name only when it is complete.
func create(path string, write func(io.Writer) error) error {
	f, err := os.Create(path + ".part")
	if err != nil {
		return err
	}
	out := bufio.NewWriter(f)
	if err := errors.Join(write(out), out.Flush(), f.Close()); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return os.Rename(f.Name(), path)
}

// kept is like create, but does nothing if an earlier run has written the file. It returns path.
func kept(path string, write func(io.Writer) error) (string, error) {
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	return path, create(path, write)
}

// layerFile compresses a tar file, and returns the path of the layer.
func layerFile(ctx context.Context, tar, compressor string) (string, error) {
	return kept(tar+"."+compressor, func(out io.Writer) error {
		in, err := os.Open(tar)
		if err != nil {
			return err
		}
		defer in.Close()
		return compress(ctx, out, in, compressor)
	})
}

// compressed returns a tar file as a layer.
func compressed(ctx context.Context, tar, compressor string) ([]byte, error) {
	path, err := layerFile(ctx, tar, compressor)
	if err != nil {
		return nil, err
	}
	return os.ReadFile(path)
}

func compress(ctx context.Context, out io.Writer, in io.Reader, compressor string) error {
	switch compressor {
	case "go6", "go1": // Docker and BuildKit; Kaniko, ko and crane
		w, _ := gzip.NewWriterLevel(out, int(compressor[2]-'0')) // the level is valid
		_, err := io.Copy(w, in)
		return errors.Join(err, w.Close())
	case "klauspost": // Podman and Buildah
		return klauspost(out, in)
	case "gzip", "zstd":
		cmd := exec.CommandContext(ctx, compressor, "-c")
		cmd.Stdin, cmd.Stdout = in, out
		return cmd.Run()
	}
	return errors.New("unknown compressor: use go6, go1, gzip, klauspost or zstd")
}

// A cost is what the kernel has counted for a process.
type cost struct {
	cpu    time.Duration // user and system
	peak   int64         // resident memory in MB
	unlike bool
}

// work runs skerry delta with two files, in the environment that a registry gives it. The output goes to path.
func work(b *testing.B, path string, old, second blobFile, verb, last string) (output blobFile, c cost) {
	b.Helper()
	cmd := exec.CommandContext(b.Context(), skerry.Binary(b), "delta", verb, old.digest.String(), last)
	cmd.Env = []string{"GOMEMLIMIT=170MiB", "GOMAXPROCS=1"}
	for _, in := range []blobFile{old, second} {
		f := openFile(b, in.path)
		defer f.Close()
		cmd.ExtraFiles = append(cmd.ExtraFiles, f)
	}
	err := create(path, func(out io.Writer) error {
		var said strings.Builder
		cmd.Stdout, cmd.Stderr = out, &said
		err := cmd.Run()
		if c.unlike = cmd.ProcessState.ExitCode() == exitUnlike; err != nil && !c.unlike {
			return fmt.Errorf("%w: %s", err, said.String())
		}
		return nil
	})
	output = blobOf(b, path, err)
	usage := cmd.ProcessState.SysUsage().(*syscall.Rusage)
	c.cpu, c.peak = time.Duration(usage.Utime.Nano()+usage.Stime.Nano()), usage.Maxrss*1024/1e6
	if c.peak >= deltaPeakMax {
		b.Errorf("skerry delta %s took %d MB for %s", verb, c.peak, old.path)
	}
	return output, c
}
