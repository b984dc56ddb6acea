package meta_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

func TestJobsWaitForALongRead(t *testing.T) {
	prune := func(ctx context.Context, s *meta.Store) (int64, error) {
		report, err := s.Prune(ctx, meta.Prune{})
		return int64(len(report.Manifests)), err
	}
	collect := func(c meta.Collect) func(context.Context, *meta.Store) (int64, error) {
		return func(ctx context.Context, s *meta.Store) (int64, error) {
			report, err := s.Collect(ctx, c)
			return report.Blobs, err
		}
	}

	for name, c := range map[string]struct {
		job        func(context.Context, *meta.Store) (deleted int64, err error)
		read, want time.Duration
	}{
		"pruner":         {prune, time.Minute, time.Minute},
		"collection":     {collect(meta.Collect{}), time.Minute, time.Minute},
		"stalled reader": {collect(meta.Collect{}), time.Hour, 5 * time.Minute},
		"urgent":         {collect(meta.Collect{Urgent: func() bool { return true }}), time.Minute, 0},
		"without grace":  {collect(meta.Collect{Now: true}), time.Minute, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, ctx := metatest.Open(t), t.Context()
				err := errors.Join(s.LinkBlob(ctx, "app", digest.FromString("b"), 1, "ann"), putRevision(ctx, s, "m"))
				if err != nil {
					t.Fatal(err)
				}
				<-time.After(48 * time.Hour)

				snap, begun := metatest.BeginLongRead(t, s), time.Now()
				defer time.AfterFunc(c.read, func() { _ = snap.Close() }).Stop()
				deleted, err := c.job(ctx, s)
				if err != nil || deleted != 1 || time.Since(begun) != c.want {
					t.Errorf("deleted %d after %v, error %v; want 1 after %v", deleted, time.Since(begun), err, c.want)
				}
			})
		})
	}
}

func putRevision(ctx context.Context, s *meta.Store, payload string, tags ...meta.Tag) error {
	return s.PutManifest(ctx, meta.PutManifest{
		Repo: "app", Digest: digest.FromString(payload), MediaType: ocispec.MediaTypeImageManifest,
		Payload: []byte(payload), Tags: tags, Actor: "ann",
	})
}

func TestThePrunerDecidesAgainAfterALongRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, ctx := metatest.Open(t), t.Context()
		for _, payload := range []string{"a1", "a2", "b1", "b2", "c1", "c2"} {
			if err := putRevision(ctx, s, payload, meta.Tag(payload[:1])); err != nil {
				t.Fatal(err)
			}
		}

		begun, decisions := time.Now(), 0
		report, err := s.Prune(ctx, meta.Prune{
			InUse: func(context.Context) (meta.InUse, error) {
				if decisions++; decisions == 2 {
					metatest.BeginLongRead(t, s) //nolint:contextcheck // it uses the test's context
				}
				return nil, nil
			},
			Needed: func(_ meta.RepoName, tag meta.Tag) func(int64) bool {
				return func(int64) bool { return tag == "b" && time.Since(begun) > 0 }
			},
		})
		if err != nil || len(report.Revisions) != 2 || len(report.Manifests) != 2 {
			t.Errorf("pruned %+v, error %v; want a1 and c1", report, err)
		}
	})
}
