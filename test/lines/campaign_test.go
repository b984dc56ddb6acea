//go:build lines

package lines_test

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/test/skerry"
)

var older = flag.String("older", "", "the program of the previous release")

const (
	tagCount, layerCount = 4, 3
	// crossingMax is when a job counts as failed.
	crossingMax = 12 * time.Minute
)

// realLines have layers of a size that keeps them busy for three minutes or more.
var realLines = map[string]struct {
	fault
	layerSize int
}{
	"64k":   {fault{kbit: 64, queue: 64 << 10}, 150 << 10},
	"deep":  {fault{kbit: 64, queue: 256 << 10}, 170 << 10}, // a packet waits up to 32 seconds
	"256k":  {fault{kbit: 256, queue: 64 << 10}, 450 << 10},
	"512k":  {fault{kbit: 512, queue: 64 << 10}, 900 << 10},
	"drops": {fault{kbit: 512, queue: 64 << 10, up: 30 * time.Second, down: time.Minute}, 400 << 10},
}

// realJobs prepare their work on a good line. Those of skopeo are the yardsticks.
var realJobs = map[string]func(*crossing) (work func(context.Context) error){
	"pull": (*crossing).pull, "import": (*crossing).importAll, "mirror": (*crossing).mirror, "site": (*crossing).site,
	"create": (*crossing).create, "load": (*crossing).load,
	"skopeo-pull": (*crossing).skopeoPull, "skopeo-push": (*crossing).skopeoPush,
}

// A measure is the result of one job on one line.
type measure struct {
	took  time.Duration
	bytes int64 // in both directions
	err   error
}

func TestCampaign(t *testing.T) {
	preparing := make(chan struct{}, 2) // only the preparations need much CPU
	for name, line := range realLines {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var mu sync.Mutex
			results := map[string]measure{}
			t.Cleanup(func() { judge(t, line.fault, results) })
			run := func(job, suffix, program string) {
				t.Run(job+suffix, func(t *testing.T) {
					t.Parallel()
					c := &crossing{t: t, program: program, layerSize: line.layerSize}
					m := c.measure(c.prepare(job, preparing), line.fault)
					if m.err != nil && !mayFail(job, line.fault) {
						t.Error(m.err)
					}
					mu.Lock()
					defer mu.Unlock()
					results[job+suffix] = m
				})
			}
			for job := range realJobs {
				run(job, "", skerry.Binary(t))
				if *older != "" && !strings.HasPrefix(job, "skopeo") {
					run(job, "-older", *older)
				}
			}
		})
	}
}

// mayFail is true for clients on a line that drops, because they repeat no request that begins in an outage.
func mayFail(job string, f fault) bool {
	return f.down > 0 && (job == "pull" || strings.HasPrefix(job, "skopeo"))
}

// judge prints the results of a line, and compares those of this version with their yardsticks.
func judge(t *testing.T, f fault, results map[string]measure) {
	for _, job := range slices.Sorted(maps.Keys(results)) {
		m, skopeo := results[job], results["skopeo-pull"]
		if strings.HasPrefix(job, "load") || job == "skopeo-push" {
			skopeo = results["skopeo-push"]
		}
		if m.err != nil {
			t.Logf("%-13s fails after %v: %.200q", job, m.took, m.err)
			continue
		}
		t.Logf("%-13s %7v %6d KiB", job, m.took, m.bytes>>10)
		steady, create := f.down == 0, results["create"]
		switch {
		case strings.HasSuffix(job, "-older"):
		case steady && skopeo.bytes > 0 && m.bytes > skopeo.bytes*115/100:
			t.Errorf("%s needs %d %% of the bytes of skopeo", job, 100*m.bytes/skopeo.bytes)
		case slices.Contains([]string{"import", "mirror", "site"}, job) && create.took > 0 && m.took > 2*create.took:
			t.Errorf("%s takes more than twice as long as bundle create", job)
		}
	}
}

// A crossing is one job, with a registry on shore and a line of its own.
type crossing struct {
	t         *testing.T
	program   string
	layerSize int
	line      *tun
	shore     *skerry.Server
}

func (c *crossing) prepare(job string, turn chan struct{}) func(context.Context) error {
	turn <- struct{}{}
	defer func() { <-turn }()
	c.line = newTun(c.t)
	far, _, _ := strings.Cut(c.line.far, ":")
	near, _, _ := strings.Cut(c.line.near, ":")
	c.shore = c.start(c.line.near, "--name", far, "--name", near)
	if job != "load" && job != "skopeo-push" {
		c.fill(c.shore)
	}
	return realJobs[job](c)
}

func (c *crossing) measure(work func(context.Context) error, f fault) measure {
	ctx, cancel := context.WithTimeout(c.t.Context(), crossingMax)
	defer cancel()
	c.line.spoil(f)
	began := time.Now()
	err := work(ctx)
	carried := c.line.carried[toShore].Load() + c.line.carried[toShip].Load()
	return measure{time.Since(began).Round(time.Second), carried, err}
}

// start starts a registry from which everybody may pull. Its commands use its data directory.
func (c *crossing) start(listen string, args ...string) *skerry.Server {
	data := filepath.Join(c.t.TempDir(), "data")
	s := skerry.Start(c.t, skerry.Options{
		Binary: c.program, Data: data, Listen: listen, Env: []string{"SKERRY_DATA=" + data},
		Args: append(args, "--log-segment-bytes", "4194304"),
	})
	s.Must("role", "grant", "system:image-puller", "--group", "system:unauthenticated", "--on", "*")
	return s
}

func (c *crossing) fill(s *skerry.Server) *skerry.Server {
	for n := range tagCount {
		imageOf(noiseLayers(fmt.Sprint(n), layerCount, c.layerSize)).Push(c.t, s.Target(), repo, fmt.Sprint(n))
	}
	return s
}

// command returns work that runs a program, which trusts the shore.
func (c *crossing) command(program string, args ...string) func(context.Context) error {
	return func(ctx context.Context) error {
		cmd := exec.CommandContext(ctx, program, args...)
		cmd.Env = append(os.Environ(), "SSL_CERT_FILE="+c.shore.CA, "HOME="+c.t.TempDir(), "XDG_CACHE_HOME=")
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %s", err, out[max(len(out)-180, 0):])
		}
		return nil
	}
}

func (c *crossing) skopeoSync(from string, to ...string) func(context.Context) error {
	args := []string{"--insecure-policy", "sync", "--src-tls-verify=false", "--src", "docker", from}
	return c.command("skopeo", append(args, to...)...)
}

func (c *crossing) skopeoPull() func(context.Context) error {
	return c.skopeoSync(c.line.far+"/"+repo, "--dest", "dir", c.t.TempDir())
}

func (c *crossing) skopeoPush() func(context.Context) error {
	return c.skopeoSync(c.fill(c.start("")).Addr+"/"+repo,
		"--dest", "docker", "--dest-creds", c.shore.User+":"+c.shore.Password, c.line.far+"/team")
}

// cache starts a cache of the shore, and returns it with the name of its upstream.
func (c *crossing) cache() (ship *skerry.Server, upstream string) {
	ship = c.start("")
	ship.Must("upstream", "create", c.line.far, "--upstream-ca", c.shore.CA, "--skip-test")
	return ship, strings.ReplaceAll(c.line.far, ":", "-")
}

func (c *crossing) pull() func(context.Context) error {
	ship, upstream := c.cache()
	return c.skopeoSync(ship.Addr+"/"+upstream+"/"+repo, "--dest", "dir", c.t.TempDir())
}

func (c *crossing) importAll() func(context.Context) error {
	ship, _ := c.cache()
	return c.command(c.program, "import", c.line.far+"/"+repo, "--tags", "*", "--data", ship.Options.Data)
}

//nolint:contextcheck // commands end with the test
func (c *crossing) mirror() func(context.Context) error {
	ship, upstream := c.cache()
	return func(ctx context.Context) error {
		ship.Must("patch", "upstream", upstream, "-p", "spec: {mirror: [{repository: "+repo+"}]}")
		return awaitTags(ctx, ship, upstream+"/"+repo)
	}
}

//nolint:contextcheck // commands end with the test
func (c *crossing) site() func(context.Context) error {
	ship := c.start("")
	token := regexp.MustCompile(`sks1\.\S+`).FindString(c.shore.Must("site", "create", "ship"))
	c.shore.Must("rollout", "create", "base", repo)
	return func(ctx context.Context) error {
		ship.Must("site", "join", "https://"+c.line.far, token)
		return awaitTags(ctx, ship, repo)
	}
}

// awaitTags waits for all tags. Mirrors and sites set a tag when its image is complete.
//
//nolint:contextcheck // requests end with the test
func awaitTags(ctx context.Context, ship *skerry.Server, repository string) error {
	for n := 0; n < tagCount; {
		header := http.Header{"Cache-Control": {"only-if-cached"}, "Accept": {"*/*"}}
		status, _, _ := ship.Do(http.MethodHead, fmt.Sprint("/v2/", repository, "/manifests/", n), header, nil)
		if status == http.StatusOK {
			n++
		} else if !wait.For(ctx, 2*time.Second) {
			return fmt.Errorf("the tag %d is missing", n)
		}
	}
	return nil
}

func (c *crossing) create() func(context.Context) error {
	return c.command(c.program, "bundle", "create", c.t.TempDir(), c.line.far+"/"+repo+":*")
}

func (c *crossing) load() func(context.Context) error {
	dir, ship := c.t.TempDir(), c.fill(c.start(""))
	ship.Must("bundle", "create", dir, repo+":*")
	ship.Kill()
	return c.command(c.program, "bundle", "load", dir, "--server", "https://"+c.line.far,
		"--username", c.shore.User, "--password-file", filepath.Join(c.shore.Options.Data, "admin-password"))
}
