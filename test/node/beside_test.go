package node_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
	"skerry.dev/skerry/test/rounds"
)

// A busyRegistry has three nodes. All its images are in team/app, and share one blob.
type busyRegistry struct {
	*restartableCluster
	nodes []*api.Client
	base  ocispec.Manifest
}

const (
	buildsKept = 5
	keepBuilds = retentionHead + `  - {repositories: [team/app], tags: ["build-*"], keep: {mostRecentlyPushedCount: 5}}`
)

func startBusyRegistry(t *testing.T) *busyRegistry {
	t.Helper()
	r := &busyRegistry{restartableCluster: startCluster(t, freeAddresses(t, 3))}
	r.nodes = []*api.Client{r.local(0), r.local(1), r.local(2)}
	r.takesPush(0, "base")
	r.public(0).apply(keepBuilds)
	if err := json.Unmarshal(manifestOf([]byte("base")), &r.base); err != nil {
		t.Fatal(err)
	}
	return r
}

func (r *busyRegistry) image(name string) []byte {
	m := r.base
	m.Annotations = map[string]string{"name": name}
	payload, _ := json.Marshal(m)
	return payload
}

func indexListing(name string, image []byte) []byte {
	return fmt.Appendf(nil, `{"schemaVersion":2,"mediaType":%q,"annotations":{"name":%q},"manifests":[`+
		`{"mediaType":%q,"digest":%q,"size":%d}]}`,
		ocispec.MediaTypeImageIndex, name, ocispec.MediaTypeImageManifest, digest.FromBytes(image), len(image))
}

// send reports whether a node accepts a request for a manifest. It is safe for concurrent use.
func (r *busyRegistry) send(node int, method, reference string, payload []byte) bool {
	c := r.nodes[node]
	url := c.Base + "/v2/team/app/manifests/" + reference
	q, err := http.NewRequestWithContext(r.t.Context(), method, url, bytes.NewReader(payload))
	if err != nil {
		r.t.Error(err)
		return false
	}
	var kind struct{ MediaType string }
	if json.Unmarshal(payload, &kind) == nil {
		q.Header.Set("Content-Type", kind.MediaType)
	}

	answer, err := c.HTTP.Do(q)
	if err != nil {
		r.t.Error(err)
		return false
	}
	defer answer.Body.Close()
	_, _ = io.Copy(io.Discard, answer.Body)
	return answer.StatusCode/100 == 2
}

func (r *busyRegistry) pull(node int, image []byte) bool {
	return r.send(node, http.MethodGet, digestOf(image), nil)
}

// pushMany pushes images named PREFIX-N. With tagged, that is also their tag.
func (r *busyRegistry) pushMany(prefix string, count int, tagged bool) (images [][]byte) {
	var pushing sync.WaitGroup
	slots := make(chan struct{}, 16)
	for n := range count {
		name := fmt.Sprint(prefix, "-", n)
		image := r.image(name)
		if images = append(images, image); !tagged {
			name = digestOf(image)
		}

		slots <- struct{}{}
		pushing.Go(func() {
			defer func() { <-slots }()
			if !r.send(0, http.MethodPut, name, image) {
				r.t.Errorf("cannot push %s", name)
			}
		})
	}
	pushing.Wait()
	return images
}

func (r *busyRegistry) tagsWith(prefix string) (tags []meta.Tag) {
	page, err := r.nodes[0].Tags(r.t.Context(), api.TagsQuery{Repository: "team/app", Prefix: prefix, Limit: api.PageMax})
	if err != nil {
		r.t.Error(err)
	}
	for _, i := range page.Items {
		tags = append(tags, i.Tag)
	}
	return tags
}

// cleanupJobs returns the jobs that delete. idle is the argument of rm --not-pulled.
func cleanupJobs(idle time.Duration) map[string]func(context.Context, *api.Client) error {
	return map[string]func(context.Context, *api.Client) error{
		"retention": func(ctx context.Context, c *api.Client) error {
			_, err := c.Retain(ctx, api.RetentionRequest{})
			return err
		},
		"pruner": func(ctx context.Context, c *api.Client) error {
			_, err := c.Prune(ctx, api.PruneRequest{KeepTagRevisions: new(1), KeepYoungerThan: new(time.Duration)})
			return err
		},
		"rm": func(ctx context.Context, c *api.Client) error {
			q := api.ImagesRequest{Images: []string{"team/app:test-*"}, NotPulled: idle}
			_, err := c.DeleteImages(ctx, q, func(api.ImagesReport) {})
			return err
		},
	}
}

// A pipeline pushes and pulls on random nodes, and remembers what must stay.
type pipeline struct {
	*busyRegistry
	name string
	rng  *rand.Rand

	builds, tests [][]byte
	releases      map[string][]byte // by their tags, the images that no rule selects
	pulled        int
}

func (p *pipeline) node() int { return p.rng.IntN(len(p.nodes)) }

// recent returns one of the last images, which a job is likely to delete now.
func (p *pipeline) recent(images [][]byte) []byte {
	return images[max(0, len(images)-1-p.rng.IntN(buildsKept))]
}

func (p *pipeline) step(n int) {
	name := fmt.Sprintf("%s%d", p.name, n)
	image, release := p.image(name), "release-"+name
	switch choice := p.rng.IntN(10); {
	case choice < 3 || len(p.builds) == 0:
		p.send(p.node(), http.MethodPut, "build-"+name, image)
		p.builds = append(p.builds, image)
	case choice == 3 || len(p.tests) == 0:
		p.send(p.node(), http.MethodPut, "test-"+name, image)
		p.tests = append(p.tests, image)
	case choice == 4:
		p.send(p.node(), http.MethodPut, "latest", image)
	case choice == 5:
		p.pull(p.node(), p.recent(p.builds))
		p.pulled++
	case choice == 6:
		image = p.recent(p.tests)
		p.release(release, image, image)
	case choice == 7: // the client skips the push of a manifest that the registry has
		image = p.recent(p.builds)
		if p.pulled++; p.send(p.node(), http.MethodHead, digestOf(image), nil) {
			p.release(release, indexListing(name, image), image)
		}
	case choice == 8: // the other platforms take so long that retention has deleted the first one
		image = p.builds[p.rng.IntN(len(p.builds))]
		p.release(release, indexListing(name, image), image)
	default:
		image = p.recent(p.builds)
		if p.send(p.node(), http.MethodPut, digestOf(image), image) {
			p.release(release, indexListing(name, image), image)
		}
	}
}

// release pushes a tag that no rule selects. From then on, its image must be pullable at each moment.
func (p *pipeline) release(tag string, top, image []byte) {
	if !p.send(p.node(), http.MethodPut, tag, top) {
		p.t.Errorf("cannot push %s", tag)
		return
	}
	p.releases[tag] = image
	p.checkRelease(tag)
}

func (p *pipeline) checkRelease(tag string) {
	if node := p.node(); !p.send(node, http.MethodGet, tag, nil) || !p.pull(node, p.releases[tag]) {
		p.t.Errorf("%s was acknowledged, but node %d does not serve it", tag, node)
	}
}

func TestCleanupBesidePushesAndPullsKeepsEachRelease(t *testing.T) {
	t.Parallel() // in fake time a job takes no time, so it would never span a push
	for seed := range uint64(rounds.Of(1, 8)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r := startBusyRegistry(t)
			jobs := cleanupJobs(time.Millisecond)
			jobs["collection"] = func(ctx context.Context, c *api.Client) error {
				_, err := c.Collect(ctx, api.CollectRequest{})
				return err
			}

			var working, cleaning sync.WaitGroup
			var pipelines []*pipeline
			for n, name := range []string{"a", "b", "c", "d"} {
				p := &pipeline{busyRegistry: r, name: name, rng: rand.New(rand.NewPCG(seed, uint64(n)))}
				p.releases, pipelines = map[string][]byte{}, append(pipelines, p)
				working.Go(func() {
					for step := range 120 {
						p.step(step)
					}
				})
			}
			ended := make(chan struct{})
			for name, job := range jobs {
				cleaning.Go(func() { r.repeat(name, job, rand.New(rand.NewPCG(seed, uint64(len(name)))), ended) })
			}
			working.Wait()
			close(ended)
			cleaning.Wait()

			r.checkShrunk(pipelines)
			for _, p := range pipelines {
				for tag := range p.releases {
					p.checkRelease(tag)
				}
			}
		})
	}
}

// repeat runs a job on random nodes until ended is closed.
func (r *busyRegistry) repeat(
	name string, job func(context.Context, *api.Client) error, rng *rand.Rand, ended <-chan struct{},
) {
	for {
		if err := job(r.t.Context(), r.nodes[rng.IntN(len(r.nodes))]); err != nil {
			r.t.Errorf("%s: %v", name, err)
		}
		select {
		case <-ended:
			return
		case <-time.After(time.Duration(rng.IntN(50)) * time.Millisecond):
		}
	}
}

// checkShrunk runs the jobs in a quiet registry, and checks that only what the rules keep is left.
func (r *busyRegistry) checkShrunk(pipelines []*pipeline) {
	succeeds(r.t, "the registry shrinks", func() error {
		for name, job := range cleanupJobs(time.Millisecond) {
			if err := job(r.t.Context(), r.nodes[0]); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
		}

		// The count keeps the last pushed tags, and the tags of the last uploaded images.
		builds, tests := r.tagsWith("build-"), r.tagsWith("test-")
		if len(builds) < buildsKept || len(builds) > 2*buildsKept || len(tests) > 0 {
			return fmt.Errorf("the tags %v and %v are left", builds, tests)
		}
		return nil
	})

	pulled := 0
	for _, p := range pipelines {
		pulled += p.pulled
	}
	page, err := r.nodes[0].Tags(r.t.Context(), api.TagsQuery{Repository: "team/app", Untagged: true, Limit: api.PageMax})
	unpulled := slices.DeleteFunc(page.Items, func(i api.TaggedImage) bool { return i.Pulls > 0 })
	if err != nil || len(unpulled) > 0 {
		r.t.Errorf("after %d pulls, these untagged images are left without one: %+v (%v)", pulled, unpulled, err)
	}
}

// Each job deletes many images, while clients of the other nodes pull those that are about to go.
func TestAPullOnAnyNodeSparesAnImageFromARunningJob(t *testing.T) {
	t.Parallel() // in fake time a job would end before the second pull

	const idle = 3 * time.Second // so a pull just before the start of rm also counts
	r := startBusyRegistry(t)
	for name, prefix := range map[string]string{"retention": "build", "rm": "test", "pruner": "loose"} {
		images := r.pushMany(prefix, 300, name != "pruner")
		if _, err := r.nodes[0].Retain(t.Context(), api.RetentionRequest{DryRun: true}); err != nil { // pulls are counted
			t.Fatal(err)
		}
		past := time.Now().Add(idle + time.Second) // after a burst of commands, the time of the log is ahead
		eventually(t, "the pushes are past", func() bool { return time.Now().After(past) })

		ended := make(chan error, 1)
		go func() { ended <- cleanupJobs(idle)[name](t.Context(), r.nodes[0]) }()
		var pulled [][]byte
		for n := 0; len(ended) == 0 && n < len(images); n += 3 {
			if r.pull(1+n%2, images[n]) {
				pulled = append(pulled, images[n])
			}
		}
		if err := <-ended; err != nil {
			t.Fatalf("%s: %v", name, err)
		}

		lost := slices.DeleteFunc(slices.Clone(pulled), func(image []byte) bool { return r.pull(0, image) })
		if len(lost) > 0 || len(pulled) == 0 || r.pull(0, images[1]) {
			t.Errorf("%s has deleted %d of %d pulled images, or has kept another one", name, len(lost), len(pulled))
		}
	}
}

// A warningCollector passes the warnings of responses to the context of their request, as the commands do.
type warningCollector struct{ http.RoundTripper }

func (c warningCollector) RoundTrip(r *http.Request) (*http.Response, error) {
	answer, err := c.RoundTripper.RoundTrip(r)
	if err == nil {
		outcome.Warn(r.Context(), answer.Header.Values(outcome.WarningHeader)...)
	}
	return answer, err
}

func TestAJobNamesTheNodesWhosePullsAreUnknown(t *testing.T) {
	faketime.Parallel(t)
	r := startBusyRegistry(t)
	unsettled(t)
	r.stops[2]()

	client := r.local(0)
	client.HTTP.Transport = warningCollector{client.HTTP.Transport}

	for name, job := range cleanupJobs(time.Millisecond) {
		ctx := outcome.WithWarnings(t.Context())
		succeeds(t, name, func() error { return job(ctx, client) })
		if warnings := outcome.Warnings(ctx); !strings.Contains(fmt.Sprint(warnings), "pulls on node n2 are unknown") {
			t.Errorf("%s warns: %q", name, warnings)
		}
	}
}
