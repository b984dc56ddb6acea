//go:build kube

package kube

import (
	"flag"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"skerry.dev/skerry/test/kube/plane"
	"skerry.dev/skerry/test/skerry"
)

var release = flag.String("release", "", "the `program` that BenchmarkClusterBesideRelease compares with")

const (
	releaseRounds = 20
	roundPulls    = 3000
	roundWaits    = 15
)

// BenchmarkClusterBesideRelease compares the CPU of a service account's pull, and the duration of a push, with another
// program. Both take turns, because the speed of a machine varies.
func BenchmarkClusterBesideRelease(b *testing.B) {
	if *release == "" {
		b.Fatal("give -release, or run make bench-kube")
	}
	p := plane.Start(b)
	p.StartImages("registry.example")
	file := kubeconfig(b, p)
	both := []*rival{newRival(b, p, "release", *release, file), newRival(b, p, "now", "", file)}
	for b.Loop() {
		for _, work := range []func(*rival, *testing.B){(*rival).pulls, (*rival).pushes} {
			for turn := range 2 * releaseRounds {
				work(both[(turn+turn/2)%2], b)
			}
		}
	}
	for _, r := range both {
		slices.Sort(r.waits)
		b.ReportMetric(float64(r.cpu.Microseconds())/(releaseRounds*roundPulls), "µs-cpu/pull-"+r.name)
		b.ReportMetric(r.waits[len(r.waits)/2].Seconds()*1000, "ms-push-p50-"+r.name)
		b.ReportMetric(r.waits[len(r.waits)*99/100].Seconds()*1000, "ms-push-p99-"+r.name)
	}
}

// A rival is a registry with a namespace of its own.
type rival struct {
	pusher
	name  string
	token string
	cpu   time.Duration
	waits []time.Duration
}

func newRival(b *testing.B, p *plane.Plane, name, program, kubeconfig string) *rival {
	b.Helper()
	p.Kubectl("create", "namespace", name)
	p.Kubectl("create", "serviceaccount", "puller", "--namespace", name)
	p.Kubectl("create", "rolebinding", "puller", "--clusterrole", "system:image-puller",
		"--serviceaccount", name+":puller", "--namespace", name)
	token := p.Kubectl("create", "token", "puller", "--namespace", name)
	r := &rival{name: name, token: token}
	r.Server = skerry.Start(b, skerry.Options{Binary: program, Args: []string{"--kubeconfig", kubeconfig}})
	if err := r.Push(name+"/app", "pulled", []byte("layer")); err != nil {
		b.Fatal(err)
	}
	return r
}

// pulls reads a manifest and its layer, again and again.
func (r *rival) pulls(b *testing.B) {
	defer func(admin string) { r.Password = admin }(r.Password)
	r.Password = r.token
	before := cpuTime(b, r.PID())
	for range roundPulls {
		for _, path := range []string{"/app/manifests/pulled", "/app/blobs/" + hash("layer")} {
			if status, _, text := r.Do(http.MethodGet, "/v2/"+r.name+path, nil, nil); status != http.StatusOK {
				b.Fatalf("%s: %d %s", path, status, text)
			}
		}
	}
	r.cpu += cpuTime(b, r.PID()) - before
}

// pushes pushes one image after the other to existing streams.
func (r *rival) pushes(b *testing.B) {
	client, repo := r.Client(), fmt.Sprint(r.name, "/app", r.pushed)
	for n := range 1 + roundWaits {
		r.pushed++
		began := time.Now()
		if err := r.push(client, repo, fmt.Sprint(r.name, r.pushed)); err != nil {
			b.Fatal(err)
		}
		if n > 0 {
			r.waits = append(r.waits, time.Since(began))
		}
	}
	r.told(b)
}
