package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

// A job is a row of make large.
type job struct {
	name  string
	needs string // the job that must have run before
	run   func(context.Context) error
}

// jobs returns the rows in the order in which they run. Those that delete come last.
func (r *jobRig) jobs() []job {
	command := func(want string, args ...string) func(context.Context) error {
		return func(ctx context.Context) error { return running(want, args...)(ctx, r.first, 0) }
	}
	return []job{
		{"start", "", r.startFirst},
		{"scans", "start", r.awaitSpare},
		{"ls", "scans", command(grownRepo, "ls")},
		{"ls-largest", "scans", command("linux/amd64", "ls", grownRepo)},
		{"streams", "scans", r.listStreams},
		{"disk", "scans", command("", "disk")},
		{"scrub", "scans", command("", "scrub")},
		{"backup-first", "scans", r.firstBackup},
		{"backup-second", "backup-first", r.secondBackup},
		{"restore", "backup-first", r.restore},
		{"join", "scans", r.join},
		{"replicas", "join", r.awaitReplicas},
		{"removal", "join", r.remove},
		{"pruner", "scans", command(grownRepo, "prune", "--keep-tag-revisions", "1", "--keep-younger-than", "0s")},
		{"preview", "scans", r.previewRetention},
		{"retention", "preview", r.retain},
		{"gc", "retention", command("", "gc", "--now", "--yes")},
	}
}

func (r *jobRig) startFirst(ctx context.Context) (err error) {
	if err := os.WriteFile(r.path("n1.yaml"), nil, 0o600); err != nil {
		return err
	}
	r.first, err = r.startNode(ctx, 1, "--config", r.path("n1.yaml"))
	return err
}

// spareCopies returns the finished spare copies of the first node.
func (r *jobRig) spareCopies() []string {
	found, _ := filepath.Glob(r.path("n1/data/spare/*.db")) // the pattern is valid
	return found
}

// awaitSpare waits for a spare copy. After a start, that follows the first scan.
func (r *jobRig) awaitSpare(ctx context.Context) error {
	return poll(ctx, func() (bool, error) { return len(r.spareCopies()) > 0, nil })
}

func (r *jobRig) listStreams(ctx context.Context) error {
	return getting("/apis/image.openshift.io/v1/imagestreams", "")(ctx, r.first, 0)
}

func (r *jobRig) firstBackup(ctx context.Context) error {
	if out, err := exec.CommandContext(ctx, r.opts.Skerry, "backup", "init", r.backups()).CombinedOutput(); err != nil {
		return fmt.Errorf("prepare the directory: %w: %s", err, out)
	}
	return r.awaitBackup(ctx, 1, time.Now().Add(-time.Hour))
}

// secondBackup schedules a time that has just passed. A time ahead could pass while the node checks the first snapshot.
func (r *jobRig) secondBackup(ctx context.Context) error {
	at := time.Now().Truncate(time.Minute).Add(time.Minute)
	if err := rest(ctx, time.Until(at)); err != nil {
		return err
	}
	return r.awaitBackup(ctx, 2, at)
}

func (r *jobRig) backups() string { return r.path("backups") + "/" }

// awaitBackup schedules a daily backup for the minute of at, and waits until the node has made n backups.
func (r *jobRig) awaitBackup(ctx context.Context, n int, at time.Time) error {
	settings := fmt.Appendf(nil, "backup-dir: %s\nbackup-schedule: %d %d * * *\n", r.backups(), at.Minute(), at.Hour())
	if err := os.WriteFile(r.path("n1.yaml"), settings, 0o600); err != nil {
		return err
	}
	if _, err := r.first.command("reload"); err != nil {
		return err
	}

	return poll(ctx, func() (bool, error) {
		log, err := os.ReadFile(r.first.logPath)
		if strings.Contains(string(log), "backup failed") {
			return false, errors.New("the backup has failed")
		}
		return strings.Count(string(log), "scheduled backup made") >= n, err
	})
}

func (r *jobRig) restore(ctx context.Context) error {
	args := inGroup(r.groups[1], r.opts.Skerry, "restore", "--data", r.path("restored"), r.backups())
	if out, err := exec.CommandContext(ctx, "sh", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

func (r *jobRig) join(ctx context.Context) (err error) {
	r.second, err = r.startNode(ctx, 2)
	return err
}

func (r *jobRig) awaitReplicas(ctx context.Context) error {
	return poll(ctx, func() (bool, error) {
		fetched, err := metricOf(ctx, r.second, "skerry_replicate_fetched_total")
		return fetched >= float64(r.content.images*22/10), err // two blobs for each image and each signature
	})
}

// remove includes the spare copy, which the first node needs again.
func (r *jobRig) remove(ctx context.Context) error {
	if _, err := r.first.command("cluster", "remove", "n2"); err != nil {
		return err
	}
	r.second.kill()
	r.second = nil
	return r.awaitSpare(ctx)
}

// previewRetention creates rules that match nearly all tags, and shows their decisions.
func (r *jobRig) previewRetention(context.Context) error {
	return r.first.commands(
		[]string{"retention", "create", "builds", "--repositories", "*/*", "--tags", "pr-*", "--keep-newest", "1"},
		[]string{"retention", "create", "releases", "--repositories", "*/*", "--tags", "v*", "--keep-pushed-within", "999d"},
		[]string{"prune", "--retention", "--dry-run"},
	)
}

// retain deletes half of the images. When the first tags are gone, it makes the node write a new spare copy.
func (r *jobRig) retain(ctx context.Context) error {
	if r.second != nil {
		return errors.New("only a single node has a spare copy; select the job removal too")
	}
	before, err := metricOf(ctx, r.first, "skerry_meta_tags")
	if err != nil {
		return err
	}

	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return running("pr-", "prune", "--retention")(ctx, r.first, 0) })
	group.Go(func() error {
		err := poll(ctx, func() (bool, error) {
			tags, err := metricOf(ctx, r.first, "skerry_meta_tags")
			return tags < before, err
		})
		for _, file := range r.spareCopies() {
			err = errors.Join(err, os.Remove(file))
		}
		if err != nil {
			return err
		}
		return r.awaitSpare(ctx)
	})
	return group.Wait()
}

// poll calls done twice a second, until it returns true or an error.
func poll(ctx context.Context, done func() (bool, error)) error {
	for {
		ok, err := done()
		if err != nil {
			return err
		}
		if ok {
			return nil
		}
		if err := rest(ctx, time.Second/2); err != nil {
			return err
		}
	}
}

// metricOf returns a metric without labels.
func metricOf(ctx context.Context, s *Server, name string) (value float64, err error) {
	text, err := s.client.text(ctx, "/metrics")
	if err != nil {
		return 0, err
	}
	_, after, _ := strings.Cut(string(text), "\n"+name+" ")
	if _, err := fmt.Sscan(after, &value); err != nil {
		return 0, fmt.Errorf("read metric %s: %w", name, err)
	}
	return value, nil
}
