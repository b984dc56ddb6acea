//go:build kube

package kube

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"skerry.dev/skerry/test/kube/plane"
	"skerry.dev/skerry/test/skerry"
)

// How much the figures are taken from.
const (
	clients     = 8
	roundPushes = 2000
	rounds      = 4
	queued      = 10_000
	manyStreams = 10_000
	manyPods    = 20_000
)

// BenchmarkCluster tells what a cluster costs the registry that it uses: make bench-kube.
func BenchmarkCluster(b *testing.B) {
	p := plane.Start(b)
	images := p.StartImages("registry.example")
	for n := range 10 {
		p.Kubectl("create", "namespace", fmt.Sprint("team", n))
	}
	file := kubeconfig(b, p)
	alone := &pusher{Server: skerry.Start(b, skerry.Options{})}
	beside := &pusher{Server: skerry.Start(b, skerry.Options{Args: []string{"--kubeconfig", file}})}
	for b.Loop() {
		compare(b, alone, beside)
		drain(b, images, beside)
		crowd(b, p, beside)
		resync(b, images, beside)
	}
}

// compare pushes to both in turns, each first in every other round, for machines grow slower and
// faster, and tells how many a second they take.
func compare(b *testing.B, alone, beside *pusher) {
	var took, cpu [2]time.Duration
	both := []*pusher{alone, beside}
	for round := range rounds {
		for turn := range both {
			i := (round + turn) % len(both)
			p := both[i]
			began, before := time.Now(), cpuTime(b, p.PID())
			p.pushes(b, roundPushes, amongTeams)
			took[i] += time.Since(began)
			cpu[i] += cpuTime(b, p.PID()) - before
		}
	}
	const n = rounds * roundPushes
	b.ReportMetric(n/took[0].Seconds(), "pushes/s-alone")
	b.ReportMetric(n/took[1].Seconds(), "pushes/s-beside")
	b.ReportMetric(float64(cpu[0].Microseconds())/n, "µs-cpu/push-alone")
	b.ReportMetric(float64(cpu[1].Microseconds())/n, "µs-cpu/push-beside")
}

// resync pushes to the streams of crowd, restarts the registry, and counts its writes to the image API.
func resync(b *testing.B, images *plane.Images, beside *pusher) {
	beside.pushes(b, manyStreams, func(n int) string { return fmt.Sprint("team1/s", n%manyStreams) })
	beside.told(b)
	beside.Stop()
	writes, began := images.Writes(), time.Now()
	beside.Restart()
	beside.Await("the resync", func() error {
		if beside.waiting(b) == 0 {
			return errors.New("the outbox is not filled")
		}
		return nil
	})
	beside.told(b)
	b.ReportMetric(time.Since(began).Seconds(), "s-resync")
	for _, command := range []string{"status", "check"} {
		began := time.Now()
		beside.Must("kube", command, "--data", beside.Options.Data)
		b.ReportMetric(time.Since(began).Seconds(), "s-kube-"+command)
	}
	b.ReportMetric(float64(images.Writes()-writes), "writes/resync")
}

// drain tells how long it takes a cluster that was away to hear of all that happened.
func drain(b *testing.B, images *plane.Images, beside *pusher) {
	images.Stop()
	beside.pushes(b, queued, amongTeams)
	images.Start()
	began := time.Now()
	beside.told(b)
	b.ReportMetric(time.Since(began).Seconds(), "s-drain")
}

// crowd tells how much memory it takes to know many streams and pods.
func crowd(b *testing.B, p *plane.Plane, beside *pusher) {
	before := resident(b, beside.PID())
	url := proxy(b, p.Admin)
	var g errgroup.Group
	g.SetLimit(2 * clients)
	post := func(path, body string) {
		g.Go(func() error {
			answer, err := http.Post(url+path, "application/json", strings.NewReader(body))
			if err != nil {
				return err
			}
			defer answer.Body.Close()
			if text, _ := io.ReadAll(answer.Body); answer.StatusCode != http.StatusCreated {
				return fmt.Errorf("%s: %s: %s", path, answer.Status, text)
			}
			return nil
		})
	}
	for n := range manyStreams {
		post("/apis/image.openshift.io/v1/namespaces/team1/imagestreams", fmt.Sprintf(`{"metadata": {"name": "s%d"}}`, n))
	}
	for n := range manyPods {
		post("/api/v1/namespaces/team1/pods", fmt.Sprintf(`{"metadata": {"name": "p%d"}, "spec": {"containers": [
			{"name": "a", "image": "registry.example/team1/app%d:1"}, {"name": "b", "image": "registry.example/team1/b@%s"}]}}`,
			n, n, hash(strconv.Itoa(n))))
	}
	if err := g.Wait(); err != nil {
		b.Fatal(err)
	}
	beside.told(b)
	b.ReportMetric(float64(before)/(1<<20), "MB-before")
	b.ReportMetric(float64(resident(b, beside.PID()))/(1<<20), "MB-with-10000-streams-20000-pods")
}

// A pusher pushes small images, none like another.
type pusher struct {
	*skerry.Server
	pushed int
}

func amongTeams(n int) string { return fmt.Sprintf("team%d/app%d", n%10, n%1000) }

// pushes pushes n of them, each to a tag of its own.
func (p *pusher) pushes(b *testing.B, n int, repoOf func(int) string) {
	b.Helper()
	client := p.Client()
	var g errgroup.Group
	g.SetLimit(clients)
	for range n {
		p.pushed++
		tag, repo := fmt.Sprint("v", p.pushed), repoOf(p.pushed)
		g.Go(func() error { return p.push(client, repo, tag) })
	}
	if err := g.Wait(); err != nil {
		b.Fatal(err)
	}
}

func (p *pusher) push(client *http.Client, repo, tag string) error {
	_, err := pushImage(p.Server, client, repo, tag, tag)
	return err
}

// told waits until the cluster has heard of everything.
func (p *pusher) told(b *testing.B) {
	b.Helper()
	for began := time.Now(); p.waiting(b) > 0; time.Sleep(100 * time.Millisecond) { //nolint:forbidigo // other programs
		if time.Since(began) > 10*time.Minute {
			b.Fatalf("%d changes still wait", p.waiting(b))
		}
	}
}

// waiting returns the size of the outbox.
func (p *pusher) waiting(b *testing.B) (n int) {
	b.Helper()
	status, _, text := p.Do(http.MethodGet, "/metrics", nil, nil)
	_, value, _ := strings.Cut(string(text), "\nskerry_imagestream_waiting_changes ")
	if _, err := fmt.Sscan(value, &n); err != nil {
		b.Fatalf("metrics with the status %d: %v", status, err)
	}
	return n
}

// cpuTime is what a process has used, to 10 ms.
func cpuTime(b *testing.B, pid int) time.Duration {
	b.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		b.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(text), ") ")
	fields := strings.Fields(rest)
	user, _ := strconv.Atoi(fields[11])
	system, _ := strconv.Atoi(fields[12])
	return time.Duration(user+system) * 10 * time.Millisecond
}

// resident is a process's memory in bytes.
func resident(b *testing.B, pid int) int {
	b.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid))
	if err != nil {
		b.Fatal(err)
	}
	pages, _ := strconv.Atoi(strings.Fields(string(text))[1])
	return pages * os.Getpagesize()
}
