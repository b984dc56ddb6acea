package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"
	"golang.org/x/sync/errgroup"
)

// A job is a row of make large.
type job struct {
	name  string
	needs string // the job that must have run before
	run   func(context.Context) error
}

// nodeJobs returns the rows for one node, in the order in which they run. Those that delete come last.
func (r *jobRig) nodeJobs() []job {
	keeping := []job{
		{"start", "", r.startFirst},
		{"scans", "start", r.awaitSpare},
		{"restart", "scans", r.killAndStart},
		{"status", "scans", r.command("can be pulled and pushed", "status")},
		{"console", "scans", r.openConsole},
		{"catalog", "scans", r.get(grownRepo, "/v2/_catalog?n=1000")},
		{"tags", "scans", r.get("nightly", "/v2/"+grownRepo+"/tags/list")},
		{"ls", "scans", r.command(grownRepo, "ls")},
		{"ls-largest", "scans", r.command("linux/amd64", "ls", grownRepo)},
		{"streams", "scans", r.get("app0", "/apis/image.openshift.io/v1/imagestreams")},
		{"disk", "scans", r.command("", "disk")},
		{"locate", "scans", r.locate},
		{"have", "scans", r.listBlobs},
		{"check", "scans", r.command("", "check")},
		{"scrub", "scans", r.command("", "scrub")},
		{"backup-first", "scans", r.firstBackup},
		{"backup-second", "backup-first", r.secondBackup},
		{"restore", "backup-first", r.restore},
		{"copy", "backup-first", r.copyBackup},
		{"join", "scans", r.join},
		{"replicas", "join", r.awaitReplicas},
		{"removal", "join", r.remove},
	}
	deleting := []job{
		{"pruner", "scans", r.command(grownRepo, "prune", "--keep-tag-revisions", "1", "--keep-younger-than", "0s")},
		{"preview", "scans", r.previewRetention},
		{"retention", "preview", r.retain},
		{"gc", "retention", r.collect},
	}
	return slices.Concat(keeping, r.manyJobs(), deleting)
}

// command returns a job that runs a command on the first node. Its output must contain want.
func (r *jobRig) command(want string, args ...string) func(context.Context) error {
	return func(ctx context.Context) error { return running(want, args...)(ctx, r.first(), 0) }
}

// get returns a job that reads a path at the first node. The response must contain want.
func (r *jobRig) get(want, path string) func(context.Context) error {
	return func(ctx context.Context) error {
		var text strings.Builder
		_, err := r.first().client.expect(ctx, request{method: http.MethodGet, path: path}, http.StatusOK, &text)
		if err == nil && !strings.Contains(text.String(), want) {
			return fmt.Errorf("%s lacks %q: %.300s", path, want, text.String())
		}
		return err
	}
}

func (r *jobRig) startFirst(ctx context.Context) error { return r.startNode(ctx, 0) }

func (r *jobRig) killAndStart(ctx context.Context) error {
	r.withdraw(0).kill()
	return r.startNode(ctx, 0)
}

// locate searches all repositories for the beginning of a digest.
func (r *jobRig) locate(ctx context.Context) error {
	out, err := r.first().commandContext(ctx, "show", grownRepo+":nightly", "-o", "json")
	if err != nil {
		return err
	}

	var image struct{ Digest digest.Digest }
	if err := json.Unmarshal([]byte(out), &image); err != nil {
		return fmt.Errorf("read the image: %w", err)
	}
	return r.command(grownRepo, "show", image.Digest.Encoded()[:12])(ctx)
}

// listBlobs fails if the list has fewer blobs than the registry has images.
func (r *jobRig) listBlobs(ctx context.Context) error {
	if _, err := r.first().commandContext(ctx, "bundle", "have", r.path("have.json")); err != nil {
		return err
	}

	list, err := os.ReadFile(r.path("have.json"))
	if blobs := bytes.Count(list, []byte("sha256:")); err == nil && blobs < r.content.images {
		return fmt.Errorf("the list has %d blobs for %d images", blobs, r.content.images)
	}
	return err
}

// collect fails if the collection frees no blob.
func (r *jobRig) collect(ctx context.Context) error {
	before, err := metricOf(ctx, r.first(), "skerry_meta_blobs")
	if err != nil {
		return err
	}
	if _, err := r.first().commandContext(ctx, "gc", "--now", "--yes"); err != nil {
		return err
	}

	after, err := metricOf(ctx, r.first(), "skerry_meta_blobs")
	if err == nil && after >= before {
		return fmt.Errorf("the registry had %.0f blobs before the collection, and has %.0f", before, after)
	}
	return err
}

// openConsole signs in, and reads the first page. A page that has timed out is loaded again, as a reader would do.
func (r *jobRig) openConsole(ctx context.Context) error {
	return poll(ctx, func() (bool, error) {
		err := r.readFirstPage(ctx)
		if err != nil && strings.Contains(err.Error(), "status 503") {
			return false, nil
		}
		return true, err
	})
}

func (r *jobRig) readFirstPage(ctx context.Context) error {
	var page strings.Builder
	if _, err := r.signIn(ctx, &page); err != nil {
		return err
	}
	if !strings.Contains(page.String(), "latest pushes") {
		return fmt.Errorf("the first page lacks the latest pushes: %.2000s", page.String())
	}
	return nil
}

// signIn returns a client with a session of the console, and writes the first page.
func (r *jobRig) signIn(ctx context.Context, page io.Writer) (*Client, error) {
	client := *r.first().client
	jar, err := cookiejar.New(nil)
	if err != nil {
		return nil, err
	}
	client.http = &http.Client{Transport: client.http.Transport, Jar: jar, Timeout: most}

	form := url.Values{"name": {client.name}, "password": {client.password}}.Encode()
	signIn := request{
		method: http.MethodPost, path: "/console/signin", kind: "application/x-www-form-urlencoded",
		body: strings.NewReader(form), length: int64(len(form)),
	}
	_, err = client.expect(ctx, signIn, http.StatusOK, page)
	return &client, err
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
	if err := os.WriteFile(r.path("n1/skerry.yaml"), settings, 0o600); err != nil {
		return err
	}
	if _, err := r.first().command("reload"); err != nil {
		return err
	}

	return poll(ctx, func() (bool, error) {
		log, err := os.ReadFile(r.first().logPath)
		if strings.Contains(string(log), "backup failed") {
			return false, errors.New("the backup has failed")
		}

		made := 0
		for line := range strings.Lines(string(log)) {
			if !strings.Contains(line, "scheduled backup made") || !strings.HasSuffix(line, "\n") {
				continue
			}
			if !strings.Contains(line, " damaged=0") {
				return false, fmt.Errorf("the backup lacks blobs: %s", line)
			}
			made++
		}
		return made >= n, err
	})
}

func (r *jobRig) restore(ctx context.Context) error {
	return r.runLimited(ctx, r.opts.Skerry, "restore", "--data", r.path("restored"), r.backups())
}

// copyBackup is the yardstick for a first backup and a restore. It copies the first snapshot and the blobs.
func (r *jobRig) copyBackup(ctx context.Context) error {
	const script = `mkdir "$1" && cp -r "$0/points/000001" "$0/blobs" "$1" && sync --file-system "$1"`
	return r.runLimited(ctx, "sh", "-c", script, r.backups(), r.path("copied"))
}

// runLimited runs a program in the cgroup of the second node.
func (r *jobRig) runLimited(ctx context.Context, program string, args ...string) error {
	args = inGroup(r.groups[1], program, args...)
	if out, err := exec.CommandContext(ctx, "sh", args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

func (r *jobRig) join(ctx context.Context) error { return r.startNode(ctx, 1) }

// awaitReplicas waits until two running nodes have each blob of the filled registry on their disks.
func (r *jobRig) awaitReplicas(ctx context.Context) error {
	shards, err := r.shards()
	if err != nil {
		return err
	}
	for _, shard := range shards {
		if err := poll(ctx, func() (bool, error) { return r.replicated(shard) }); err != nil {
			return err
		}
	}
	return nil
}

// shards returns the directories with the blobs of the filled registry.
func (r *jobRig) shards() ([]string, error) {
	shards, err := filepath.Glob(filepath.Join(r.filled(), "data/storage/blobs/sha256/*"))
	if err == nil && len(shards) == 0 {
		err = errors.New("the filled registry has no blobs")
	}
	return shards, err
}

// replicated reports whether two running nodes have each blob of a directory of the filled registry.
func (r *jobRig) replicated(shard string) (bool, error) {
	copies := map[string]int{}
	for _, s := range r.living() {
		dir := filepath.Join(filepath.Dir(s.logPath), strings.TrimPrefix(shard, r.filled()))
		found, err := os.ReadDir(dir)
		if err != nil && !errors.Is(err, os.ErrNotExist) {
			return false, err
		}
		for _, file := range found {
			copies[file.Name()]++
		}
	}

	wanted, err := os.ReadDir(shard)
	lacking := slices.ContainsFunc(wanted, func(file os.DirEntry) bool { return copies[file.Name()] < 2 })
	return !lacking, err
}

// remove includes the spare copy, which the first node needs again.
func (r *jobRig) remove(ctx context.Context) error {
	second := r.withdraw(1)
	defer second.kill()
	if _, err := r.first().commandContext(ctx, "cluster", "remove", "n2"); err != nil {
		return err
	}
	return r.awaitSpare(ctx)
}

// previewRetention creates rules that match nearly all tags, and shows their decisions.
func (r *jobRig) previewRetention(ctx context.Context) error {
	for _, policy := range [][]string{
		{"builds", "--repositories", "*/*", "--tags", "pr-*", "--keep-newest", "1"},
		{"releases", "--repositories", "*/*", "--tags", "v*", "--keep-pushed-within", "999d"},
	} {
		_, _ = r.first().command("retention", "delete", policy[0]) // only a continued run has the policy
		if _, err := r.first().command(append([]string{"retention", "create"}, policy...)...); err != nil {
			return err
		}
	}
	return r.command("pr-", "prune", "--retention", "--dry-run")(ctx)
}

// retain deletes half of the images. When the first tags are gone, it makes the node write a new spare copy.
func (r *jobRig) retain(ctx context.Context) error {
	if len(r.living()) > 1 {
		return errors.New("only a single node has a spare copy; select the job removal too")
	}
	before, err := metricOf(ctx, r.first(), "skerry_meta_tags")
	if err != nil {
		return err
	}

	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return r.command("pr-", "prune", "--retention")(ctx) })
	group.Go(func() error {
		err := poll(ctx, func() (bool, error) {
			tags, err := metricOf(ctx, r.first(), "skerry_meta_tags")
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
