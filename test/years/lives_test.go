//go:build years

package years_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/oci/ocitest"
)

const app = "team/app"

// slowScrub is expected in lives with large layers. A scrub pauses after each of them, and each pause takes a step.
const slowScrub = "ScrubOverdue"

// A box is a single node with backups, an audit log, a quota, retention, a pruner, a cache, a mirror, and a webhook
// whose receiver is gone.
type box struct {
	*node
	client   *client
	upstream *upstream
	backups  string
	first    ocitest.Image
}

func newBox(w *world) *box {
	second := w.disk(256)
	b := &box{backups: filepath.Join(second, "backups") + "/"}
	b.node = w.newNode("box", 512, smallSegments, "--backup-dir", b.backups, "--audit-log", second+"/audit.log")
	b.run("backup init", b.backups)
	w.switchOn(b.node)
	b.client = b.newClient()
	b.limitContent()
	b.run("quota create team --hard storage=100Mi")
	b.upstream = b.addUpstream()
	receiver := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer receiver.Close()
	b.apply(fmt.Sprintf(`{apiVersion: skerry.dev/v1, kind: Webhook, metadata: {name: ci},
  spec: {url: %q, addresses: Loopback}}`, receiver.URL))
	b.first = b.client.push(b.node, "team/base", "first")
	w.pass(time.Second, time.Minute)
	return b
}

// work does the work of a day. release is the newest one of the upstream.
func (b *box) work(d int, release ocitest.Image) {
	c, n := b.client, b.node
	tags := []string{"latest"}
	for build := range 5 {
		tags = append(tags, fmt.Sprintf("1.%d.%d", d, build))
	}
	c.pull(n, app, "latest", c.push(n, app, tags...))
	c.pull(n, "team/base", "first", b.first)
	c.pull(n, cachedRepo, "latest", b.upstream.publish("latest", smallLayer))
	b.upstream.checkMirrored(release)
	c.pull(n, mirroredRepo, version(d), release)
	c.checkTags(n, app, keptTags+2*len(tags))
	b.w.pass(time.Second, time.Minute)
	b.checkStatus("WebhookFails")
	b.measure()
}

func (b *box) finish() {
	b.checkGrowth()
	b.run("check")
	b.run("backup check", b.backups)
}

func TestBox(t *testing.T) {
	w := newWorld(t)
	b := newBox(w)
	for d := range w.days() {
		release := b.upstream.publish(version(d), smallLayer)
		w.pass(time.Minute, 2*time.Hour, 8*time.Hour)
		b.work(d, release)
	}
	b.finish()
}

func TestOneHourADay(t *testing.T) {
	w := newWorld(t)
	b := newBox(w)
	b.switchOff()
	for d := range w.days() {
		release := b.upstream.publish(version(d), smallLayer)
		w.until(9)
		w.switchOn(b.node)
		w.pass(5*time.Second, time.Minute, 10*time.Minute, time.Minute)
		b.work(d, release)
		w.pass(30 * time.Minute)
		b.switchOff()
	}
	w.switchOn(b.node)
	b.finish()
}

// Without rules, nothing is deleted (I11). So the disk fills, and the operator must have been told what to do.
func TestDefaults(t *testing.T) {
	w := newWorld(t)
	n := w.newNode("defaults", 128)
	w.switchOn(n)
	c := n.newClient()
	latest := c.push(n, app, "latest")
	warned, full := false, false
	for range w.days() {
		w.until(10)
		image := newImage(2 << 20)
		w.check("push without an earlier warning that names skerry disk", func() error {
			err := c.tryPush(n, app, image, "latest")
			if err == nil {
				latest = image
			}
			if full = hasStatus(err, http.StatusInsufficientStorage); full && warned {
				return nil
			}
			return err
		})
		c.pull(n, app, "latest", latest)
		problems := n.checkStatus("DiskPressure", "WritesRefused", slowScrub)
		if !full {
			warned = slices.ContainsFunc(problems, func(p problem) bool { return strings.Contains(p.Text, "skerry disk") })
		}
	}
	t.Logf("the disk is full: %t", full)
	n.run("check")
}

// A mirror without retention gets more releases than its disk can hold.
func TestMirror(t *testing.T) {
	w := newWorld(t)
	n := w.newNode("mirror", 128)
	w.switchOn(n)
	c, u := n.newClient(), n.addUpstream()
	for d := range w.days() {
		release := u.publish(version(d), 2<<20)
		w.pass(time.Minute, 2*time.Hour, 5*time.Second)
		u.checkMirrored(release)
		c.pull(n, mirroredRepo, version(d), release)
		c.push(n, app, "latest")
		n.checkStatus(slowScrub)
	}
	n.run("check")
}

// absent reports whether a day is in one of two absences of 14 months.
func absent(d int) bool { return 400 <= d && d < 826 || 3260 <= d && d < 3686 }

func TestPartTimeSite(t *testing.T) {
	w := newWorld(t)
	centre, ship := w.newNode("centre", 256, smallSegments), w.newNode("ship", 256, smallSegments)
	w.switchOn(centre, ship)
	builder, host := centre.newClient(), ship.newClient()
	centre.limitContent()
	ship.run("site join https://"+centre.Options.Listen, centre.run("site create ship"))
	builder.push(centre, app, version(0))
	centre.run("rollout create base --newest 2 --order version", app)
	ship.switchOff()
	for d := range w.days() {
		release := builder.push(centre, app, version(d))
		w.pass(5*time.Second, time.Minute)
		if absent(d) {
			continue
		}
		w.until(8)
		w.switchOn(ship)
		w.pass(2*time.Second, 5*time.Second, time.Minute, 10*time.Minute)
		host.pull(ship, app, version(d), release)
		w.pass(time.Hour, 10*time.Minute, 5*time.Second) // after an absence, the clock is in doubt for an hour
		for _, n := range w.nodes {
			n.checkStatus()
			n.measure()
		}
		ship.switchOff()
	}
	w.switchOn(ship)
	for _, n := range w.nodes {
		n.checkGrowth()
		n.run("check")
	}
}

func TestThreeNodes(t *testing.T) {
	w := newWorld(t)
	w.retry = time.Second // longer steps would prevent elections
	// A daily timer would always fire in a long step, when there is no leader.
	flags := []string{"--collect-every", "3s"}
	for _, name := range []string{"n1", "n2", "n3"} {
		flags = append(flags, "--peers", w.newNode(name, 256, smallSegments).Options.Listen)
	}
	first, last := w.nodes[0], w.nodes[2]
	flags = append(flags, "--cluster-secret", first.run("cluster secret"))
	for _, n := range w.nodes {
		n.Options.Args = slices.Concat(n.Options.Args, flags, []string{"--advertise", n.Options.Listen})
	}
	w.switchOn(w.nodes...)
	c := first.newClient()
	first.limitContent()
	for d := range w.days() {
		var expected []string
		if absent(d) {
			last.switchOff()
			expected = []string{"NodesAway"}
		} else if last.rests == nil {
			w.switchOn(last)
		}
		for _, step := range []time.Duration{0, 10 * time.Minute} {
			w.pass(step, time.Second, time.Second, time.Second)
			c.awaitWrites(first)
		}
		image := c.push(first, app, version(d), "latest")
		c.checkTags(first, app, 2*keptTags)
		w.pass(slices.Repeat([]time.Duration{400 * time.Millisecond}, 8)...)
		first.checkStatus(expected...)
		for _, n := range w.running() {
			c.pull(n, app, "latest", image)
			n.measure()
		}
	}
	for _, n := range w.running() {
		n.checkGrowth()
		n.run("check")
	}
}
