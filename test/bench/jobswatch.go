package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/opencontainers/go-digest"
)

// busyRepo gets the pushes beside the jobs.
const busyRepo = "busy/app"

// jobTraffic counts the pulls and pushes of all jobs. Each field is owned by the goroutine that sends such requests.
type jobTraffic struct {
	pulls, pushes int
	acknowledged  []int // the numbers of the pushes that have succeeded
}

// jobPeaks has the highest values during a job.
type jobPeaks struct {
	memory        int64 // anonymous, in one cgroup
	pulls, pushes requestResults
}

// requestResults sums up the pulls or the pushes during a job.
type requestResults struct {
	longest      time.Duration
	sent, failed int
	firstErr     error
}

// err returns nil if no request has failed.
func (q requestResults) err(kind string) error {
	if q.failed == 0 {
		return nil
	}
	return fmt.Errorf("%d of %d %s have failed, first: %w", q.failed, q.sent, kind, q.firstErr)
}

// watch runs a job beside five pulls and one push a second, which go to the living nodes in turn. It returns an error
// if a node dies or a pull fails. A push may fail only while a cluster loses a node.
func (r *jobRig) watch(ctx context.Context, j job) (seen jobPeaks, err error) {
	running, end := context.WithCancelCause(ctx)
	var watchers sync.WaitGroup
	watchers.Go(func() { end(r.watchNodes(running, &seen.memory)) })
	watchers.Go(func() { seen.pulls = r.repeat(running, time.Second/5, r.pull) })
	watchers.Go(func() { seen.pushes = r.repeat(running, time.Second, r.push) })

	if err = j.run(running); err != nil && running.Err() != nil {
		err = context.Cause(running)
	}
	end(nil)
	watchers.Wait()

	err = errors.Join(err, seen.pulls.err("pulls"))
	if !losesNode(j) {
		err = errors.Join(err, seen.pushes.err("pushes"))
	}
	return seen, err
}

// watchNodes records the peak of the memory, until ctx ends or a node dies.
func (r *jobRig) watchNodes(ctx context.Context, peak *int64) error {
	for rest(ctx, 20*time.Millisecond) == nil {
		for _, group := range r.groups {
			bytes, err := anonymousMemory(group)
			if err != nil {
				return err
			}
			*peak = max(*peak, bytes)
		}

		if err := r.findDead(); err != nil {
			return err
		}
	}
	return nil
}

// findDead returns an error if a node has ended although no job has withdrawn it.
func (r *jobRig) findDead() error {
	r.serving.RLock()
	defer r.serving.RUnlock()
	for _, s := range r.livingLocked() {
		if s.ended() {
			return s.explain(fmt.Errorf("a node has ended: %s", s.cmd.ProcessState))
		}
	}
	return nil
}

func anonymousMemory(group string) (bytes int64, err error) {
	stat, err := os.ReadFile(filepath.Join(group, "memory.stat"))
	if err != nil {
		return 0, err
	}
	_, value, found := strings.Cut(string(stat), "\nrss ") // version 1
	if !found {
		value = strings.TrimPrefix(string(stat), "anon ")
	}

	if _, err := fmt.Sscan(value, &bytes); err != nil {
		return 0, fmt.Errorf("read the memory of %s: %w", group, err)
	}
	return bytes, nil
}

// repeat sends requests until ctx ends. It lets the last request finish.
func (r *jobRig) repeat(
	ctx context.Context, pause time.Duration, send func(context.Context, *Server) error,
) (results requestResults) {
	for next := true; next; next = rest(ctx, pause) == nil {
		r.serving.RLock()
		if nodes := r.livingLocked(); len(nodes) > 0 {
			begun := time.Now()
			err := send(context.WithoutCancel(ctx), nodes[results.sent%len(nodes)])
			results.add(time.Since(begun), err)
		}
		r.serving.RUnlock()
	}
	return results
}

func (q *requestResults) add(took time.Duration, err error) {
	q.sent++
	q.longest = max(q.longest, took)
	if err == nil {
		return
	}
	if q.failed == 0 {
		q.firstErr = err
	}
	q.failed++
}

// pull reads the manifest and a layer of another image that no job deletes.
func (r *jobRig) pull(ctx context.Context, s *Server) error {
	const stride = 7919 // a prime
	for range r.content.images {
		r.traffic.pulls++
		i := r.traffic.pulls * stride % r.content.images
		repo, tag, stays := r.content.name(i)
		if !stays {
			continue
		}

		if err := getting("/v2/"+repo+"/manifests/"+tag, acceptManifests)(ctx, s, 0); err != nil {
			return err
		}
		return getting("/v2/"+repo+"/blobs/"+digest.FromBytes(ownLayer(i)).String(), "")(ctx, s, 0)
	}
	return errors.New("found no image to pull")
}

// busyImage returns the tag and the content of push n.
func busyImage(n int) (tag string, image Image) { return fmt.Sprint("v", n), newImage(9, n) }

func (r *jobRig) push(ctx context.Context, s *Server) error {
	r.traffic.pushes++
	tag, image := busyImage(r.traffic.pushes)
	if err := pushImage(ctx, s, busyRepo, tag, image); err != nil {
		return err
	}
	r.traffic.acknowledged = append(r.traffic.acknowledged, r.traffic.pushes)
	return nil
}

// checkPushes pushes to each node, and pulls the acknowledged pushes of all jobs so far. It asks one node for each
// image, because a node can keep the blobs that it passes on, and that would hide a later loss.
func (r *jobRig) checkPushes(ctx context.Context) error {
	nodes := r.living()
	for _, s := range nodes {
		if err := r.push(ctx, s); err != nil {
			return fmt.Errorf("push after the job: %w", err)
		}
	}

	for _, n := range r.traffic.acknowledged {
		tag, image := busyImage(n)
		parts := map[string][]byte{
			"manifests/" + tag: image.Manifest,
			"blobs/" + digest.FromBytes(image.Config).String(): image.Config,
			"blobs/" + digest.FromBytes(image.Layer).String():  image.Layer,
		}

		for path, want := range parts {
			got, err := nodes[n%len(nodes)].client.text(ctx, "/v2/"+busyRepo+"/"+path)
			if err != nil {
				return fmt.Errorf("an acknowledged push is lost: %w", err)
			}
			if string(got) != string(want) {
				return fmt.Errorf("an acknowledged push has other content: %s", path)
			}
		}
	}
	return nil
}
