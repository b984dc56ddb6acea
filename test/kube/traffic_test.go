//go:build kube

package kube

import (
	"context"
	cryptotls "crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptrace"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/oci/ocitest"
)

// traffic pulls and pushes through the Service all the time. A failed or stale pull fails the test. A push may fail.
type traffic struct {
	t        *testing.T
	to       ocitest.Registry
	machines *registryMachines

	mu       sync.Mutex // guards the rest
	pushes   []trafficPush
	pulls    int
	tagPulls map[string]int // by the pod that has responded
	failed   error          // of the last push
}

// A trafficPush is an attempt to push an image.
type trafficPush struct {
	repo, tag    string
	image        ocitest.Image
	acknowledged bool
}

// newTraffic returns clients that open a connection for each request, so that a pull can span the switch.
func newTraffic(t *testing.T, m *registryMachines, token string) *traffic {
	client := &http.Client{Timeout: time.Minute, Transport: &http.Transport{
		DialContext: m.dial, DisableKeepAlives: true,
		TLSClientConfig: &cryptotls.Config{InsecureSkipVerify: true}, // the pods have no certificate of the Service
	}}
	to := ocitest.Registry{URL: "https://" + integratedHost, Client: client, User: "ci", Password: token}
	return &traffic{t: t, to: to, machines: m, tagPulls: map[string]int{}}
}

// start runs the clients until stop is called, or the test ends.
func (c *traffic) start() (stop func()) {
	return c.repeat(map[time.Duration]func(){400 * time.Millisecond: c.push, 100 * time.Millisecond: c.pull})
}

// poll constantly pulls a tag that the clients keep pushing, until stop is called or the test ends.
func (c *traffic) poll() (stop func()) {
	return c.repeat(map[time.Duration]func(){10 * time.Millisecond: func() {
		err := c.pullTag("shop/app1", "latest")
		if errors.Is(err, errAfterSwitch) { // a push to Skerry has overtaken the request
			c.t.Log(err)
		} else if err != nil {
			c.t.Error(err)
		}
	}})
}

// repeat calls each function in a loop of its own, with its pause.
func (c *traffic) repeat(acts map[time.Duration]func()) (stop func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var running sync.WaitGroup
	for pause, act := range acts {
		running.Go(func() {
			for ; ctx.Err() == nil && !c.t.Failed(); <-time.After(pause) {
				act()
			}
		})
	}
	stop = func() {
		cancel()
		running.Wait()
	}
	c.t.Cleanup(stop)
	return stop
}

// push moves the tag latest, or creates a tag with an index.
func (c *traffic) push() {
	c.mu.Lock()
	n := len(c.pushes)
	name := fmt.Sprint("build", n)
	p := trafficPush{repo: fmt.Sprint("shop/app", n%3), tag: "latest", image: ocitest.NewImage(name, []byte(name))}
	if n%4 == 0 {
		p.tag, p.image = name, ocitest.NewIndex(name, []byte(name))
	}
	c.pushes = append(c.pushes, p)
	c.mu.Unlock()

	err := p.image.TryPush(context.Background(), c.to, p.repo, p.tag)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pushes[n].acknowledged, c.failed = err == nil, err
}

func (c *traffic) all() []trafficPush {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.pushes)
}

func (c *traffic) acknowledged() []trafficPush {
	return slices.DeleteFunc(c.all(), func(p trafficPush) bool { return !p.acknowledged })
}

// lastFailure returns the error of the last push, or nil.
func (c *traffic) lastFailure() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.failed
}

func (c *traffic) pull() {
	if all := c.acknowledged(); len(all) > 0 {
		c.verify(all[rand.N(len(all))])
	}
}

var errAfterSwitch = errors.New("the integrated registry lacks the image after the switch")

// pullTag pulls a tag. It must have the last push that was acknowledged before, or a later one.
func (c *traffic) pullTag(repo, tag string) error {
	oldest := 0
	for n, p := range c.all() {
		if p.acknowledged && p.repo == repo && p.tag == tag {
			oldest = n
		}
	}

	got, address := c.getFromPod(repo + "/manifests/" + tag)
	pod, replaced := c.machines.podAt(address)
	if replaced && strings.HasPrefix(got, "404 ") {
		return fmt.Errorf("%s:%s in %s: %w", repo, tag, pod, errAfterSwitch)
	}
	if !slices.ContainsFunc(c.all()[oldest:], func(p trafficPush) bool { return p.image.Digest.String() == got }) {
		return fmt.Errorf("%s:%s has %s in %s, want push %d or a later one", repo, tag, got, pod, oldest)
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.tagPulls[pod]++
	return nil
}

// verify pulls an image and its tag.
func (c *traffic) verify(pushed trafficPush) {
	if err := c.pullTag(pushed.repo, pushed.tag); err != nil {
		c.t.Error(err)
	}

	for _, image := range append([]ocitest.Image{pushed.image}, pushed.image.Entries...) {
		c.verifyContent(pushed.repo+"/manifests/", image.Digest.String())
		for _, b := range image.Blobs {
			c.verifyContent(pushed.repo+"/blobs/", b.Digest.String())
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.pulls++
}

func (c *traffic) verifyContent(path, digest string) {
	if got, address := c.getFromPod(path + digest); got != digest {
		pod, _ := c.machines.podAt(address)
		c.t.Errorf("GET %s%s from %s: %s", path, digest, pod, got)
	}
}

// getFromPod is get, and also returns the address of the pod that has responded.
func (c *traffic) getFromPod(path string) (got, address string) {
	trace := &httptrace.ClientTrace{GotConn: func(i httptrace.GotConnInfo) { address = i.Conn.RemoteAddr().String() }}
	got = c.get(httptrace.WithClientTrace(context.Background(), trace), path)
	return got, address
}

// get returns the digest of the content at a path below /v2/, or the text of an error.
func (c *traffic) get(ctx context.Context, path string) string {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, c.to.URL+"/v2/"+path, nil)
	if err != nil {
		return err.Error()
	}
	r.SetBasicAuth(c.to.User, c.to.Password)
	resp, err := c.to.Client.Do(r)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		return fmt.Sprintf("%s: %s (%v)", resp.Status, body, err)
	}
	return hash(string(body))
}

// flows waits until some more pushes were acknowledged.
func (c *traffic) flows() {
	c.t.Helper()
	before := len(c.acknowledged())
	eventually(c.t, func() error {
		if len(c.acknowledged()) < before+4 {
			return fmt.Errorf("pushes do not succeed: %w", c.lastFailure())
		}
		return nil
	})
}

// verifyAll pulls every acknowledged push. The clients must have stopped.
func (c *traffic) verifyAll() {
	c.t.Logf("%d pulls; %d of %d pushes were acknowledged", c.pulls, len(c.acknowledged()), len(c.pushes))
	c.t.Logf("pulls of tags by pod: %v", c.tagPulls)
	for _, p := range c.acknowledged() {
		c.verify(p)
	}
}
