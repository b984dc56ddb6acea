package edit_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// changingCluster is a Kubernetes cluster whose images in use come from a function.
type changingCluster struct {
	permissive
	guard keep.Guard
}

func (c changingCluster) RetentionGuard(time.Duration) keep.Guard { return c.guard }

type runningTag meta.Tag

func (runningTag) Manifest(meta.RepoName, digest.Digest) bool { return false }
func (r runningTag) Tag(_ meta.RepoName, t meta.Tag) bool     { return t == meta.Tag(r) }

func TestRetentionWaitsForALongReadAndDecidesAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRetained(t, metatest.Open(t), 1)
		r.ReadOnly = func() bool { return false }
		r.Audit = func(*http.Request, registry.Event) {}
		for i := range 10 {
			r.put(fmt.Sprint("build-", i), "ann", january(1))
			<-time.After(time.Second)
		}

		begun, decisions := time.Now(), 0
		r.Keep.Kubernetes = changingCluster{guard: func(context.Context) (meta.InUse, error) {
			if decisions++; decisions == 2 {
				metatest.BeginLongRead(t, r.Meta) //nolint:contextcheck // it uses the test's context
			}
			if time.Since(begun) > 0 {
				return runningTag("build-5"), nil
			}
			return nil, nil
		}}
		request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", http.NoBody)
		report, err := r.Retain(request, api.RetentionRequest{}, "ann")
		if err != nil {
			t.Fatal(err)
		}

		left, err := r.Meta.LastPushes("app")
		if err != nil || len(left) != 2 || left["build-5"].Digest == "" {
			t.Errorf("left are %v, error %v; want build-5 and build-9", left, err)
		}
		if report.Deleted != 8 || len(report.Images) != 10 {
			t.Errorf("the report has %d deleted tags of %d, want 8 of 10", report.Deleted, len(report.Images))
		}
	})
}
