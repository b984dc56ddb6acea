//go:build clients

package clients

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"sync"
	"testing"
	"time"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/skerry"
)

// promptImage is one that somebody waits for while gzipImage comes, of which it has nothing.
var promptImage = sync.OnceValues(func() (layout, error) {
	return build(filepath.Join(images, "prompt"), []source{{"usr/libexec", 8 << 20, ocispec.MediaTypeImageLayerGzip}})
})

// An outpost is a registry that is a cache of another one behind a line with limits. Everybody may pull
// from that one.
type outpost struct {
	*box
	far *skerry.Server
}

func newOutpost(t *testing.T, has map[string]layout) outpost {
	t.Helper()
	o := outpost{newBox(t), skerry.Start(t, skerry.Options{Plain: true})}
	o.run(o.Options.Binary, "role", "grant", "system:image-puller", "--group", "system:unauthenticated",
		"--on", "team", "--data", o.far.Options.Data)
	for name, img := range has {
		o.run("skopeo", "copy", "--preserve-digests", "--dest-tls-verify=false",
			"--dest-creds", o.far.User+":"+o.far.Password, "oci:"+img.dir+":latest", "docker://"+o.far.Addr+"/team/"+name)
	}
	o.run(o.Options.Binary, "apply", "--data", o.Options.Data, "-f", o.write("image.yaml",
		"{apiVersion: config.openshift.io/v1, kind: Image, metadata: {name: cluster}, spec: {registrySources: "+
			"{insecureRegistries: ['"+o.far.Addr+"']}}}"))
	o.skopeoLogin()
	return o
}

// upstream says what is to come from the other registry, and when.
func (o outpost) upstream(spec string) {
	o.t.Helper()
	o.run(o.Options.Binary, "apply", "--data", o.Options.Data, "-f", o.write("upstream.yaml", fmt.Sprintf(
		"{apiVersion: skerry.dev/v1, kind: Upstream, metadata: {name: far}, spec: {registry: '%s', %s}}", o.far.Addr, spec)))
}

// pull has a client pull an image, and returns how long that took.
func (o outpost) pull(name string, img layout) time.Duration {
	o.t.Helper()
	began := time.Now()
	out := o.copyOut("far/team/" + name)
	took := time.Since(began)
	checkLayout(o.t, out, img)
	return took
}

// came is how many bytes came over the line, and whether everything may.
func (o outpost) came() (bytes int64, state string) {
	o.t.Helper()
	var all []struct {
		State string `json:"state"`
		Bytes int64  `json:"monthBytes"`
	}
	out := o.run(o.Options.Binary, "mirror", "status", "-o", "json", "--data", o.Options.Data)
	if err := json.Unmarshal([]byte(out), &all); err != nil || len(all) != 1 {
		o.t.Fatalf("%s (%v)", out, err)
	}
	return all[0].Bytes, all[0].State
}

// until waits until so many bytes came.
func (o outpost) until(bytes int64) {
	o.t.Helper()
	await.Within(time.Minute).Every(100*time.Millisecond).Success(o.t, "the download", func() error {
		if is, state := o.came(); is < bytes {
			return fmt.Errorf("%d bytes of %d came: %s", is, bytes, state)
		}
		return nil
	})
}

// within says whether a figure is what it should be, but for a part of it.
func within[N ~int64](is, should N, part float64) bool {
	return float64(is) > float64(should)*(1-part) && float64(is) < float64(should)*(1+part)
}

func TestALinkIsAsFastAsItMayBe(t *testing.T) {
	t.Parallel()
	img := image(t, gzipImage)
	o := newOutpost(t, map[string]layout{"app:1": img})
	const lasts = 8 * time.Second
	o.upstream(fmt.Sprintf("link: {bytesPerSecond: %d}", img.bytes/int64(lasts.Seconds())))
	var plan struct {
		Bytes   int64 `json:"bytes"`
		Seconds int64 `json:"seconds"`
	}
	out := o.run(o.Options.Binary, "mirror", "plan", o.far.Addr+"/team/app:1", "-o", "json", "--data", o.Options.Data)
	if err := json.Unmarshal([]byte(out), &plan); err != nil || !within(plan.Bytes, img.bytes, 0.01) {
		t.Errorf("an image of %d bytes is planned as %s (%v)", img.bytes, out, err)
	}
	took := o.pull("app:1", img)
	// A busy machine adds seconds to the client. Package remote tests the exact rate, in fake time.
	if took < lasts*85/100 || took > lasts*3/2 || !within(plan.Seconds, int64(lasts.Seconds()), 0.2) {
		t.Errorf("what should take %v took %v, and was planned to take %d s", lasts, took, plan.Seconds)
	}
	if again := o.pull("app:1", img); again > lasts/2 {
		t.Errorf("what is here takes %v", again)
	}
}

func TestAClientOvertakesAMirror(t *testing.T) {
	t.Parallel()
	large, prompt := image(t, gzipImage), image(t, promptImage)
	o := newOutpost(t, map[string]layout{"large:1": large, "prompt:1": prompt})
	const lasts = 4 * time.Second // without the mirror
	limit := fmt.Sprintf("link: {bytesPerSecond: %d}", prompt.bytes/int64(lasts.Seconds()))
	o.upstream("mirror: [{repository: team/large}], " + limit)
	o.until(100_000)
	before, _ := o.came()
	took := o.pull("prompt:1", prompt)
	after, _ := o.came()
	if after-before > prompt.bytes*7/4 { // twice as many, if the mirror kept its half of the line
		t.Errorf("beside a mirror %v became %v, in which %d bytes came instead of %d",
			lasts, took, after-before, prompt.bytes)
	}
	if after > large.bytes {
		t.Fatalf("the mirror was done before: %d bytes came", after)
	}
	o.upstream("mirror: [{repository: team/large}]")
	o.until(large.bytes + prompt.bytes)
	if n, _ := o.came(); !within(n, large.bytes+prompt.bytes, 0.02) {
		t.Errorf("%d bytes came for images of %d: some came twice", n, large.bytes+prompt.bytes)
	}
}

func TestOutsideOfItsWindowsALinkIsForClients(t *testing.T) {
	t.Parallel()
	large, prompt := image(t, gzipImage), image(t, promptImage)
	o := newOutpost(t, map[string]layout{"large:1": large, "prompt:1": prompt})
	away := time.Now().UTC().AddDate(0, 0, 3).Format("Mon")
	o.upstream("mirror: [{repository: team/large}], link: {windows: [{days: [" + away + "], from: '01:00', to: '05:00'}]}")
	o.pull("prompt:1", prompt)
	time.Sleep(7 * time.Second) //nolint:forbidigo // mirrors are looked after each 5 s
	if n, state := o.came(); state != "clients only" || !within(n, prompt.bytes, 0.02) {
		t.Errorf("%s: %d bytes came for an image of %d", state, n, prompt.bytes)
	}
	o.upstream("mirror: [{repository: team/large}]")
	o.until(large.bytes + prompt.bytes)
}
