package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/opencontainers/go-digest"
)

const (
	statusPath = "/apis/skerry.dev/v1/status"
	pushedRepo = "team0/app"
	// afterPush is the time for the work that a push causes: events, a scan and a new revision.
	afterPush = 3 * time.Second
)

// featureObjects needs the address of a fakeRemote. Without a database, the Scanner still has a result for each image.
const featureObjects = `
{apiVersion: imageregistry.operator.openshift.io/v1, kind: ImagePruner, metadata: {name: cluster}, spec: {}}
---
{apiVersion: skerry.dev/v1, kind: RetentionPolicy, metadata: {name: builds},
 spec: {rules: [{repositories: ["many/*", "team0/*"], keep: {mostRecentlyPushedCount: 5000}}]}}
---
{apiVersion: skerry.dev/v1, kind: ResourceQuota, metadata: {name: many}, spec: {namespace: many, hard: {storage: 9Ti}}}
---
{apiVersion: skerry.dev/v1, kind: ResourceQuota, metadata: {name: team}, spec: {namespace: team0, hard: {storage: 9Ti}}}
---
{apiVersion: skerry.dev/v1, kind: Upstream, metadata: {name: far},
 spec: {registry: "%[1]s", mirror: [{repository: vendor/app}]}}
---
{apiVersion: skerry.dev/v1, kind: Rollout, metadata: {name: base},
 spec: {images: [{repository: team0/app, newest: 2, order: pushed}, {repository: many/r0, newest: 2, order: pushed}]}}
---
{apiVersion: skerry.dev/v1, kind: Scanner, metadata: {name: cluster}, spec: {database: "db/trivy:2"}}
`

const webhookObject = `---
{apiVersion: skerry.dev/v1, kind: Webhook, metadata: {name: team%[2]d},
 spec: {url: "http://%[1]s/", addresses: Loopback, repositories: ["team%[2]d/*"]}}
`

// A fakeRemote accepts events, and is an upstream with one image.
type fakeRemote struct {
	image  Image
	events atomic.Int64
}

// ServeHTTP implements [http.Handler].
func (f *fakeRemote) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch name := path.Base(r.URL.Path); {
	case r.Method == http.MethodPost:
		f.events.Add(1)
	case name == "v2":
	case name == "list":
		_, _ = io.WriteString(w, `{"tags":["v1"]}`)
	case strings.Contains(r.URL.Path, "/referrers/"):
		http.NotFound(w, r)
	case name == "v1" || name == digest.FromBytes(f.image.Manifest).String():
		w.Header().Set("Content-Type", manifestType)
		w.Header().Set("Docker-Content-Digest", digest.FromBytes(f.image.Manifest).String())
		_, _ = w.Write(f.image.Manifest)
	case name == digest.FromBytes(f.image.Config).String():
		_, _ = w.Write(f.image.Config)
	case name == digest.FromBytes(f.image.Layer).String():
		_, _ = w.Write(f.image.Layer)
	default:
		http.NotFound(w, r)
	}
}

// allFeatures measures registries with all the features that do work in the background.
func (g growthBench) allFeatures(ctx context.Context) error {
	if !g.wants("on-push", "on-pull", "on-status", "on-idle") {
		return nil
	}
	remote := &fakeRemote{image: distinctImage(0)}
	far := httptest.NewServer(remote)
	defer far.Close()
	return g.withPair(ctx, clientOptions{TLS: true}, func(p *Pair) error {
		for side, planted := range p.servers {
			s, err := restartWithFeatures(ctx, planted, g.sizes[side], far.Listener.Addr().String())
			if err != nil {
				return err
			}
			defer s.kill()
			p.servers[side] = s
			site, err := start(ctx, planted.kind, filepath.Join(g.place(p.dir, side), "site"), clientOptions{})
			if err != nil {
				return err
			}
			defer site.kill()
			if err := useFeatures(ctx, s, site); err != nil {
				return s.explain(err)
			}
		}
		if remote.events.Load() < int64(len(p.servers)) {
			return errors.New("the webhooks have not reported the first pushes")
		}
		return g.compareWithFeatures(ctx, p)
	})
}

// allowPlainHTTP must precede the first poll of a mirror, which would be repeated only after minutes.
func allowPlainHTTP(s *Server, remote string) error {
	_, err := s.command("patch", "image.config", "cluster", "-p",
		fmt.Sprintf(`{"spec":{"registrySources":{"insecureRegistries":[%q]}}}`, remote))
	return err
}

// plantWithTenTags is plantMany with ten tags for each image, and the same tags in each repository.
func plantWithTenTags(ctx context.Context, s *Server, images int) error {
	const tags = 10
	repo := func(i int) string { return fmt.Sprint("many/r", i) }
	return plantImages(ctx, s, images*tags/perRepository, repo, images, func(i int) (string, string) {
		var names []string
		for n := range tags {
			names = append(names, fmt.Sprint("v", (i*tags+n)%perRepository))
		}
		return repo(i * tags / perRepository), strings.Join(names, " ")
	})
}

// imageOnPlantedLayer needs no new inventory. A busy machine would postpone that for longer than afterPush.
func imageOnPlantedLayer(i int) Image {
	image := Image{Config: newImage(3, i).Config, Layer: newImage(5, 0).Layer}
	image.Manifest = manifest(image.Config, image.Layer, "")
	return image
}

// restartWithFeatures fills a new server with images, and starts it again with a directory of objects.
func restartWithFeatures(ctx context.Context, s *Server, images int, remote string) (*Server, error) {
	if err := allowPlainHTTP(s, remote); err != nil {
		return nil, err
	}
	if err := plantWithTenTags(ctx, s, images); err != nil {
		return nil, fmt.Errorf("make images: %w", err)
	}
	kind, dir := s.kind, filepath.Dir(s.logPath)
	text := fmt.Appendf([]byte("---"), featureObjects, remote)
	for team := range 10 {
		text = fmt.Appendf(text, webhookObject, remote, team)
	}
	objects := filepath.Join(dir, "objects")
	err := errors.Join(os.Mkdir(objects, 0o700), os.WriteFile(filepath.Join(objects, "all.yaml"), text, 0o600))
	if err != nil {
		return nil, err
	}
	base := kind.arguments
	kind.arguments = func(dir, addr string, tls bool) ([]string, error) {
		args, err := base(dir, addr, tls)
		return append(args, "--objects-dir", objects), err
	}
	return start(ctx, kind, dir, clientOptions{TLS: true})
}

// useFeatures joins a site, and waits until the scans, the mirror and the rollout have done their first work.
func useFeatures(ctx context.Context, s, site *Server) error {
	err := retry(ctx, func() error {
		for _, image := range []string{"many/r0:first", "far/vendor/app:v1"} {
			_, _ = s.command("scan", image) // raises the priority of its layer, and fails without a database
		}
		return checkScanned(ctx, s)
	})
	if err != nil {
		return err
	}
	if err := pushImage(ctx, s, pushedRepo, "first", imageOnPlantedLayer(0)); err != nil {
		return err
	}
	out, err := s.command("site", "create", "ship", "--every", "10s")
	if err != nil {
		return err
	}
	_, token, _ := strings.Cut(out, "sks1.")
	token, _, _ = strings.Cut(token, "\n")
	if _, err := site.command("site", "join", s.client.base, "sks1."+token); err != nil {
		return err
	}
	return retry(ctx, func() error {
		return errors.Join(running(pushedRepo, "ls")(ctx, site, 0), running("v1", "ls", "far/vendor/app")(ctx, s, 0))
	})
}

// checkScanned returns an error until each image has a result.
func checkScanned(ctx context.Context, s *Server) error {
	var status struct {
		Scans struct {
			Images struct{ Incomplete, Pending int }
		}
	}
	text, err := s.client.text(ctx, statusPath)
	if err == nil {
		err = json.Unmarshal(text, &status)
	}
	if images := status.Scans.Images; err == nil && (images.Pending > 0 || images.Incomplete == 0) {
		err = fmt.Errorf("the scans have not ended: %s", text)
	}
	return err
}

// retry repeats check until it succeeds, or for as long as patience allows.
func retry(ctx context.Context, check func() error) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for {
		if err := check(); err == nil || rest(ctx, afterStart) != nil {
			return err
		}
	}
}

func (g growthBench) compareWithFeatures(ctx context.Context, p *Pair) error {
	push := func(ctx context.Context, s *Server, i int) error {
		return errors.Join(pushImage(ctx, s, pushedRepo, fmt.Sprint("b", i), imageOnPlantedLayer(i)), rest(ctx, afterPush))
	}
	layer := "/v2/many/r1/blobs/" + digest.FromBytes(newImage(5, 0).Layer).String()
	pull := func(ctx context.Context, s *Server, i int) error {
		_, err := s.client.text(ctx, fmt.Sprint("/v2/many/r1/manifests/v", i%perRepository))
		return errors.Join(err, s.client.get(ctx, layer, layerSize))
	}
	err := g.compare(ctx, p,
		Work{row: "on-status", clients: 1, op: getting(statusPath, "")},
		Work{row: "on-push", clients: 1, op: push, once: true},
		Work{row: "on-pull", clients: 1, op: pull},
	)
	if err != nil || !g.wants("on-idle") {
		return err
	}
	return g.idleMinutes(ctx, p)
}

// idleMinutes measures both servers at the same time. It takes two minutes, because Go collects garbage that often.
func (g growthBench) idleMinutes(ctx context.Context, p *Pair) error {
	const minutes = 2
	idle := func(ctx context.Context, _ *Server, _ int) error { return rest(ctx, minutes*time.Minute) }
	var samples [2]Sample
	err := together(ctx, len(samples), len(samples), func(ctx context.Context, side int) (err error) {
		samples[side], err = g.turn(ctx, p, p.servers[side], Work{op: idle, clients: 1, once: true})
		return err
	})
	if err != nil {
		return err
	}
	for side, sample := range samples {
		sample.Value /= minutes
		g.add("on-idle", side, sample)
	}
	g.say("on-idle")
	return nil
}
