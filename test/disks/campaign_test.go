//go:build disks

package disks_test

import (
	"bytes"
	"crypto/rand"
	"flag"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/skerry"
)

var older = flag.String("older", "", "the program of the previous release")

func output(s *skerry.Server, args ...string) string {
	out, _ := s.Run(append(args, "--data", s.Options.Data)...)
	return strings.TrimSpace(out)
}

// startCluster starts three voters, each on a device of its own. The first one leads.
func startCluster(t *testing.T) (nodes []*skerry.Server, devices []*device) {
	t.Helper()
	for i := range 3 {
		d := newDevice(t)
		s := skerry.New(t, skerry.Options{
			Data: d.dir + "/data", Args: []string{"--node", fmt.Sprint("n", i+1)}, Env: []string{"SKERRY_VOTE_AFTER=100ms"},
		})
		if i > 0 {
			token := output(nodes[0], "cluster", "token", "create", "-q")
			s.Options.Args = append(s.Options.Args, "--join", nodes[0].URL, "--token", token)
			s.Password = nodes[0].Password
		}
		s.Restart()
		nodes, devices = append(nodes, s), append(devices, d)
	}
	skerry.Settle(nodes...)
	return nodes, devices
}

// repeat calls try again and again. stop returns the time of the longest call.
func repeat(t *testing.T, pause time.Duration, try func() error) (stop func() time.Duration) {
	t.Helper()
	result := make(chan time.Duration)
	go func() {
		var longest time.Duration
		for {
			select {
			case result <- longest:
				return
			case <-time.After(pause):
			}
			begun := time.Now()
			if err := try(); err != nil {
				t.Error(err)
			}
			longest = max(longest, time.Since(begun))
		}
	}()
	stop = sync.OnceValue(func() time.Duration { return <-result })
	t.Cleanup(func() { stop() })
	return stop
}

func pushSmall(s *skerry.Server) error { return s.Push("team/small", rand.Text(), []byte(rand.Text())) }

// pullManifest fails if the response is stale.
func pullManifest(s *skerry.Server) error {
	status, header, body, err := s.TryDo(http.MethodGet, "/v2/team/old/manifests/v1", http.Header{"Accept": {"*/*"}}, nil)
	if err == nil && (status != http.StatusOK || header.Get("Warning") != "") {
		return fmt.Errorf("pull: %d %s %s", status, header.Get("Warning"), body)
	}
	return err
}

// largeImage returns the requests that push a new image with layers of these sizes in MiB. The manifest is the last.
func largeImage(sizes ...int) []ocitest.Request {
	var layers [][]byte
	for _, size := range sizes {
		layers = append(layers, bytes.Repeat([]byte(rand.Text()[:16]), size<<16))
	}
	return ocitest.NewImage("large", layers...).Requests("team/large", "v1")
}

// pushLarge sends all blobs side by side, and then the manifest.
func pushLarge(t *testing.T, s *skerry.Server, requests []ocitest.Request) time.Duration {
	t.Helper()
	send := func(r ocitest.Request) {
		header := http.Header{"Content-Type": {r.ContentType}}
		status, _, body, err := s.TryDo(r.Method, r.Path, header, bytes.NewReader(r.Body))
		if err != nil || status != http.StatusCreated {
			t.Errorf("%s: %d %s %v", r.Path, status, body, err)
		}
	}
	begun := time.Now()
	var blobs sync.WaitGroup
	for _, r := range requests[:len(requests)-1] {
		blobs.Go(func() { send(r) })
	}
	blobs.Wait()
	send(requests[len(requests)-1])
	return time.Since(begun)
}

func TestALargePushFailsNoPull(t *testing.T) {
	t.Run("eMMC", func(t *testing.T) { pullDuringPush(t, emmc, time.Second) })
	t.Run("card", func(t *testing.T) { pullDuringPush(t, card, 5*time.Second) })
	t.Run("spinning", func(t *testing.T) { pullDuringPush(t, spinning, 3*time.Second) })
}

func pullDuringPush(t *testing.T, m model, limit time.Duration) {
	t.Helper()
	nodes, devices := startCluster(t)
	must(t, nodes[0].Push("team/old", "v1", []byte("old")))
	image := largeImage(30, 70, 40, 60, 50)
	var pulls []func() time.Duration
	for i, s := range nodes {
		must(t, pullManifest(s))
		shell(t, `sync -f "$1"`, devices[i].dir)
		devices[i].become(m)
		pulls = append(pulls, repeat(t, 200*ms, func() error { return pullManifest(s) }))
	}
	pushes := repeat(t, 2*time.Second, func() error { return pushSmall(nodes[0]) })

	took := pushLarge(t, nodes[0], image)
	longest := max(pulls[0](), pulls[1](), pulls[2]())
	t.Logf("large push %v, longest small push %v, longest pull %v", took, pushes(), longest)
	if longest > limit {
		t.Errorf("a pull took longer than %v", limit)
	}
	if status := output(nodes[0], "status"); strings.Contains(status, "The disk is slow") {
		t.Errorf("a healthy disk counts as slow:\n%s", status)
	}
}

func TestTheLeaderNamesAWornFollower(t *testing.T) {
	nodes, devices := startCluster(t)
	devices[2].become(worn)
	defer devices[2].become(model{})
	repeat(t, time.Second, func() error {
		_ = pushSmall(nodes[0]) // its copy may be late
		return nil
	})
	await.Within(2*time.Minute).Every(5*time.Second).Until(t, "the status names the disk", func() bool {
		return strings.Contains(output(nodes[0], "status"), nodes[2].Options.Data)
	})
	t.Log(output(nodes[0], "status"))
}

func TestAColdStartReadsInTheOrderOfTheDisk(t *testing.T) {
	d := newDevice(t)
	s := skerry.Start(t, skerry.Options{Data: d.dir + "/data"})
	must(t, s.Push("team/old", "v1", []byte("old")))
	for range 2500 {
		must(t, pushSmall(s))
	}
	s.Kill()
	shell(t, `umount "$2"; blockdev --flushbufs "/dev/$1"; mount "/dev/$1" "$2"`, d.loop, d.dir)

	d.become(spinning)
	s.Restart()
	must(t, pullManifest(s))
	busy := d.become(model{})
	t.Logf("the first pull waits %v for the disk", busy)
	if busy > 5*time.Second {
		t.Error("that is too long")
	}
}

func TestUploadsAreAsFastAsInThePreviousRelease(t *testing.T) {
	if *older == "" {
		t.Fatal("give -older, or run make disks")
	}
	for _, uploads := range []int{1, 8} {
		t.Run(fmt.Sprint("local-", uploads), func(t *testing.T) { compareRates(t, t.TempDir(), uploads, 15) })
		t.Run(fmt.Sprint("volume-", uploads), func(t *testing.T) {
			d := newDevice(t)
			d.become(volume)
			compareRates(t, d.dir, uploads, 3)
		})
	}
}

// compareRates pushes 256 MiB to both programs in turn, and compares the medians.
func compareRates(t *testing.T, dir string, uploads, rounds int) {
	t.Helper()
	servers := []*skerry.Server{
		skerry.Start(t, skerry.Options{Data: dir + "/old", Plain: true, Binary: *older}),
		skerry.Start(t, skerry.Options{Data: dir + "/new", Plain: true}),
	}
	var times [2][]time.Duration
	for round := range rounds {
		image := largeImage(slices.Repeat([]int{256 / uploads}, uploads)...)
		for _, i := range []int{round % 2, 1 - round%2} {
			times[i] = append(times[i], pushLarge(t, servers[i], image).Round(ms))
		}
	}

	slices.Sort(times[0])
	slices.Sort(times[1])
	percent := int(100 * times[0][rounds/2] / times[1][rounds/2])
	t.Logf("%d %% of the previous rate\nbefore %v\nnow    %v", percent, times[0], times[1])
	if percent < 95 {
		t.Error("that is too slow")
	}
}
