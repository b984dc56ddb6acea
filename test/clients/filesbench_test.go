//go:build clients

package clients

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/test/skerry"
)

// BenchmarkAFileBesideItsBlob reports the CPU time of the server for curl, at /files/ and at /v2/. The two alternate,
// so that other load on the machine meets both.
func BenchmarkAFileBesideItsBlob(b *testing.B) {
	const size = 256 << 20
	for _, scheme := range []string{"https", "http"} {
		b.Run(scheme, func(b *testing.B) {
			s, content, file := skerry.Start(b, skerry.Options{Plain: scheme == "http"}), noise(size), b.TempDir()+"/disk.iso"
			if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
				b.Fatal(err)
			}
			s.Must("upload", "a/b:1", file, "--data", s.Options.Data)
			paths := [...]string{"/files/a/b:1/disk.iso", fmt.Sprintf("/v2/a/b/blobs/sha256:%x", sha256.Sum256([]byte(content)))}
			get := func(path string) int64 {
				before := nanosOnCPU(b, s.PID())
				curl := exec.CommandContext(b.Context(), "curl", "-fsS", "-u", s.User+":"+s.Password, "-o", os.DevNull, s.URL+path)
				curl.Env = append(os.Environ(), "CURL_CA_BUNDLE="+s.CA)
				if out, err := curl.CombinedOutput(); err != nil {
					b.Fatalf("curl %s: %v\n%s", path, err, out)
				}
				return nanosOnCPU(b, s.PID()) - before
			}
			for range 2 { // the first login hashes the password, and the second pull at /v2/ hashes the blob
				get(paths[1])
			}
			var nanos [len(paths)]int64
			for b.Loop() {
				for i, path := range paths {
					nanos[i] += get(path)
				}
			}
			perGiB := 1e-6 * (1 << 30) / size / float64(b.N)
			b.ReportMetric(float64(nanos[0])*perGiB, "files-cpu-ms/GiB")
			b.ReportMetric(float64(nanos[1])*perGiB, "v2-cpu-ms/GiB")
		})
	}
}

// BenchmarkAFileAmongMany reports what a random file among 20 tags of 60,000 files costs a server that has just
// started. The tags share no manifest. The files have 1,000 different contents, to keep the upload short.
func BenchmarkAFileAmongMany(b *testing.B) {
	const tags, files, contents, requests = 20, 60_000, 1000, 500
	s, dir := skerry.Start(b, skerry.Options{}), b.TempDir()
	name := func(tag, i int) string {
		return fmt.Sprintf("pool%d/main/source%d/libexample%d-dev_1.2.3-4+deb12u1_amd64.deb", tag, i/100, i)
	}
	for i := range files {
		file := filepath.Join(dir, name(0, i))
		err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, fmt.Append(nil, i%contents), 0o600))
		if err != nil {
			b.Fatal(err)
		}
	}
	for tag := range tags {
		upload := exec.CommandContext(b.Context(), s.Options.Binary,
			"upload", fmt.Sprint("os/debian:", tag), dir, "--data", s.Options.Data)
		if out, err := upload.CombinedOutput(); err != nil {
			b.Fatalf("upload: %v\n%s", err, out)
		}
		if err := os.Rename(fmt.Sprint(dir, "/pool", tag), fmt.Sprint(dir, "/pool", tag+1)); err != nil {
			b.Fatal(err)
		}
	}
	s.Stop()
	s.Restart()
	s.Do(http.MethodGet, "/files/os/debian:absent/", nil, nil) // waits for the first scan, and hashes the password

	random := rand.New(rand.NewPCG(1, 2))
	var peak float64
	get := func(suffix string, want int) (millis float64) {
		before := nanosOnCPU(b, s.PID())
		for range requests {
			tag, i := random.IntN(tags), random.IntN(files)
			status, _, body := s.Do(http.MethodGet, fmt.Sprint("/files/os/debian:", tag, "/", name(tag, i), suffix), nil, nil)
			if status != want || want == http.StatusOK && string(body) != fmt.Sprint(i%contents) {
				b.Fatalf("%s: status %d: %s", name(tag, i), status, body)
			}
			peak = max(peak, residentMB(b, s.PID()))
		}
		return float64(nanosOnCPU(b, s.PID())-before) / 1e6 / requests
	}
	var rounds []float64
	var sum float64
	for b.Loop() {
		rounds = append(rounds, get("", http.StatusOK))
		sum += rounds[len(rounds)-1]
	}
	b.ReportMetric(sum/float64(len(rounds)), "cpu-ms/file")
	b.ReportMetric(rounds[0], "first-cpu-ms/file")
	b.ReportMetric(rounds[len(rounds)-1], "last-cpu-ms/file")
	b.ReportMetric(get(".absent", http.StatusNotFound), "cpu-ms/404")
	b.ReportMetric(peak, "peak-rss-MB")
}

// residentMB returns the resident memory of a process, with its mapped files.
func residentMB(b *testing.B, pid int) float64 {
	b.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		b.Fatal(err)
	}
	var kiB float64
	_, rest, _ := strings.Cut(string(status), "VmRSS:")
	if _, err := fmt.Sscan(rest, &kiB); err != nil {
		b.Fatal(err)
	}
	return kiB * 1024 / 1e6
}

// nanosOnCPU returns how long the threads of a process have run.
func nanosOnCPU(b *testing.B, pid int) (sum int64) {
	b.Helper()
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
	for _, thread := range threads {
		var nanos int64
		if text, err := os.ReadFile(thread); err == nil { // else the thread has ended
			_, _ = fmt.Sscan(string(text), &nanos)
		}
		sum += nanos
	}
	if sum == 0 {
		b.Fatal("this kernel has no /proc/PID/schedstat")
	}
	return sum
}
