package worker_test

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/iotest"
	"time"

	"github.com/aquasecurity/trivy/pkg/log"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/appliance/scans/scantest"
	"skerry.dev/skerry/appliance/scans/worker"
)

var (
	process scan.Process
	built   = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
)

// TestMain is also the worker. With the race detector, os.Exit would wait for a second.
func TestMain(m *testing.M) {
	switch strings.Join(os.Args[1:], " ") {
	case scan.Command:
		syscall.Exit(worker.Main(nil))
	case "log":
		worker.RestoreLog()
		log.Warn("a library speaks")
		syscall.Exit(0)
	}
	os.Exit(m.Run())
}

// directory returns a path that is valid only in this process, as a node uses them.
func directory(t *testing.T) string {
	dir, err := os.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = dir.Close() })
	return fmt.Sprint("/proc/self/fd/", dir.Fd())
}

// read reads a layer, and returns how often it was opened.
func read(t *testing.T, dir string, layer []byte) (opened int) {
	blob := scantest.Blob(layer)
	blob.Open = func(ctx context.Context) (io.ReadCloser, error) {
		opened++
		return scantest.Blob(layer).Open(ctx)
	}
	if err := process.Read(t.Context(), scan.ReadJob{Layer: blob, Inventories: dir, Awaited: true}); err != nil {
		t.Fatal(err)
	}
	return opened
}

func match(t *testing.T, database, dir string, layers ...[]byte) (r scantest.Records) {
	images := slices.Values([]scan.Image{scantest.Image(layers...)})
	job := scan.MatchJob{Database: database, Inventories: dir, Images: images, Awaited: true}
	if err := process.Match(t.Context(), job, r.Add); err != nil {
		t.Fatal(err)
	}
	return r
}

func TestALayerIsReadOnceForAllDatabases(t *testing.T) {
	dir, layer := directory(t), ocitest.Layer(t, scantest.Spring4Shell(t))
	if opened := read(t, dir, layer); opened != 1 {
		t.Errorf("opened %d times", opened)
	}
	for _, severity := range []scan.Severity{scan.Unrated, scan.Critical} {
		rows := append(scantest.Advisories(), scantest.Rated("CVE-2022-22965", severity))
		job := scan.UnpackJob{Layer: scantest.Blob(scantest.Database(t, built, rows...)), Dir: directory(t), Awaited: true}
		if d, err := process.Unpack(t.Context(), job); err != nil || !d.Built.Equal(built) || d.Vulnerabilities != 5 {
			t.Fatalf("%+v, %v", d, err)
		}
		want := []scan.Package{{
			Type: "jar", Name: "spring-beans", Version: "5.3.15", Path: "/app/lib/spring-beans-5.3.15.jar", Probable: true,
			Assumed: "org.springframework:spring-beans",
			Findings: []scan.Finding{
				{Severity: severity, FixedIn: "5.3.18", Status: "fixed", Aliases: []string{"GHSA-36p3-wjmg-h94x"}},
			},
		}}
		r := match(t, job.Dir, dir, layer)
		if !reflect.DeepEqual(r.Packages, want) || r.Vulnerabilities[0].Title != "Title of CVE-2022-22965" {
			t.Errorf("%+v", r)
		}
	}
}

func TestAHardLinkCostsASecondRead(t *testing.T) {
	dir, lodash := directory(t), scantest.Node("lodash", "1.0.0")
	layer := ocitest.Layer(t, ocitest.Text("1", lodash.Content), ocitest.File{Name: lodash.Name, HardLink: "1"})
	if opened, r := read(t, dir, layer), match(t, "", dir, layer); opened != 2 || len(r.Packages) != 1 {
		t.Errorf("opened %d times: %+v", opened, r)
	}
}

func TestAHostileLayerEndsOnlyTheWorker(t *testing.T) {
	whole := ocitest.Layer(t, scantest.Debian()...)
	for want, layer := range map[scan.Reason][]byte{
		scan.ReaderCrashed: ocitest.Layer(t, scantest.RustProgram(t, "a", `{"name":"a","dependencies":[7]}`)),
		scan.LayerDamaged:  whole[:len(whole)-4],
	} {
		dir := directory(t)
		read(t, dir, layer)
		if gaps := match(t, "", dir, layer).Results[0].Gaps; gaps[0].Reason != want {
			t.Errorf("%v, want %s", gaps, want)
		}
	}
}

func TestAFaultOfTheMachineIsNeverStored(t *testing.T) {
	layer := ocitest.Layer(t, ocitest.Text("a.jar", strings.Repeat("a", 5<<20)))
	for want, content := range map[string]io.Reader{
		"do not match its digest": bytes.NewReader(layer[:20]),
		"no peer":                 io.MultiReader(bytes.NewReader(layer[:20]), iotest.ErrReader(errors.New("no peer"))),
		scan.ErrRoom.Error():      bytes.NewReader(layer),
	} {
		job := scan.ReadJob{Layer: scantest.Blob(layer), Inventories: directory(t), Room: 1, Awaited: true}
		job.Layer.Open = func(context.Context) (io.ReadCloser, error) { return io.NopCloser(content), nil }
		err := process.Read(t.Context(), job)
		if left, _ := os.ReadDir(job.Inventories); err == nil || !strings.Contains(err.Error(), want) || len(left) > 0 {
			t.Errorf("%v, want %s; files: %v", err, want, left)
		}
	}
}

func TestALackOfMemoryIsNeverStored(t *testing.T) {
	// The memory runs out when the process has started.
	var measured atomic.Int32
	var small scan.Process
	small.Machine.Free = func() int64 {
		if measured.Add(1)%2 == 0 {
			return 0
		}
		return 380 << 20
	}
	layer := scantest.Blob(nil)
	layer.Open = func(ctx context.Context) (io.ReadCloser, error) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	dir := directory(t)
	readErr := small.Read(t.Context(), scan.ReadJob{Layer: layer, Inventories: dir, Awaited: true})
	_, unpackErr := small.Unpack(t.Context(), scan.UnpackJob{Layer: layer, Dir: dir, Awaited: true})
	for _, err := range []error{readErr, unpackErr} {
		if err == nil || !strings.Contains(err.Error(), "this work needs more") || errors.Is(err, scan.ErrDatabase) {
			t.Errorf("got %v, want a lack of memory", err)
		}
	}
	if left, _ := os.ReadDir(dir); len(left) > 0 || measured.Load() != 4 {
		t.Errorf("%d processes have left the files %v", measured.Load()/2, left)
	}
}

func TestALoadReportsItsProgress(t *testing.T) {
	dir, err := os.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()
	layer := scantest.Database(t, built, scantest.Advisories()...)
	var in bytes.Buffer
	if err := gob.NewEncoder(&in).Encode(scan.Request{Unpack: &scan.UnpackJob{Layer: scantest.Blob(layer)}}); err != nil {
		t.Fatal(err)
	}
	in.Write(layer)
	cmd := exec.CommandContext(t.Context(), os.Args[0], scan.Command)
	cmd.Stdin, cmd.ExtraFiles = &in, []*os.File{dir}
	out, err := cmd.Output()
	var first scan.Progress
	if err := errors.Join(err, gob.NewDecoder(bytes.NewReader(out)).Decode(&first)); err != nil || first.Database != nil {
		t.Errorf("the first answer is %+v; %v", first, err)
	}
}

func TestABadDatabaseIsRefused(t *testing.T) {
	file, metadata := scantest.DatabaseFile(t, scantest.Advisories()...), scantest.Metadata(2, built)
	head := file.Content[:2*os.Getpagesize()]
	for want, layer := range map[string][]byte{
		"it is empty":      scantest.Database(t, built),
		"schema 3":         ocitest.Layer(t, file, scantest.Metadata(3, built)),
		"lacks trivy.db":   ocitest.Layer(t, metadata),
		`"A" is damaged`:   scantest.Database(t, built, scantest.Row{"debian 13", "bash", "A", "{"}),
		"invalid database": ocitest.Layer(t, ocitest.Text(file.Name, strings.Repeat("a", 1<<17)), metadata),
		"is truncated":     ocitest.Layer(t, ocitest.Text(file.Name, head), metadata),
	} {
		_, err := process.Unpack(t.Context(), scan.UnpackJob{Layer: scantest.Blob(layer), Dir: directory(t), Awaited: true})
		if !errors.Is(err, scan.ErrDatabase) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
	job := scan.UnpackJob{Layer: scantest.Blob(ocitest.Layer(t, file)), Dir: directory(t), Room: 1, Awaited: true}
	if _, err := process.Unpack(t.Context(), job); !errors.Is(err, scan.ErrRoom) {
		t.Errorf("without room: %v", err)
	}
}

func TestTrivyDoesNotKeepTheMessagesOfOtherProcesses(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), os.Args[0], "log").CombinedOutput()
	if err != nil || !strings.Contains(string(out), "a library speaks") {
		t.Errorf("%q, %v", out, err)
	}
}
