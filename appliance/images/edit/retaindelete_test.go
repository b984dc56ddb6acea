package edit_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/kube/resource"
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

// withTenBuilds returns a registry whose rule deletes nine of ten tags.
func withTenBuilds(t *testing.T) *retained {
	r := newRetained(t, metatest.Open(t), 1)
	r.ReadOnly = func() bool { return false }
	r.Audit = func(*http.Request, registry.Event) {}
	for i := range 10 {
		r.put(fmt.Sprint("build-", i), "ann", january(1))
		<-time.After(time.Second)
	}
	return r
}

func TestRetentionWaitsForALongReadAndDecidesAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := withTenBuilds(t)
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

func TestRetentionStopsIfItIsWithdrawnDuringAWait(t *testing.T) {
	change := func(do func(*resource.RetentionRule)) func(*retained) {
		return func(r *retained) {
			rules, _ := r.Rules()
			do(&rules[0])
			r.Rules = func() ([]resource.RetentionRule, error) { return rules, nil }
		}
	}
	narrow := func(r *resource.RetentionRule) {
		r.Filter.Tags, r.Tag = []string{"x"}, func(t string) bool { return t == "x" }
	}
	list := func(err error) func(*retained) {
		return func(r *retained) { r.Rules = func() ([]resource.RetentionRule, error) { return nil, err } }
	}

	for name, c := range map[string]struct {
		withdraw func(*retained)
		want     string // in the error
	}{
		"deleted":    {list(nil), ""},
		"unreadable": {list(errors.New("bad page")), "bad page"},
		"suspended":  {change(func(r *resource.RetentionRule) { r.Suspend = true }), ""},
		"narrowed":   {change(narrow), ""},
		"read-only":  {func(r *retained) { r.ReadOnly = func() bool { return true } }, "read-only"},
	} {
		// The first decision is before any deletion. After the second one, a tag goes before the wait.
		for waitsAfter, wantLeft := range map[int]int{1: 10, 2: 9} {
			synctest.Test(t, func(t *testing.T) {
				r, decisions := withTenBuilds(t), 0
				r.Keep.Kubernetes = changingCluster{guard: func(context.Context) (meta.InUse, error) {
					if decisions++; decisions == waitsAfter {
						metatest.BeginLongRead(t, r.Meta) //nolint:contextcheck // it uses the test's context
						c.withdraw(r)
					}
					return nil, nil
				}}

				request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", http.NoBody)
				report, err := r.Retain(request, api.RetentionRequest{}, "ann")
				if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
					t.Errorf("%s: the error is %v, want %q", name, err, c.want)
				}

				left, err := r.Meta.LastPushes("app")
				if err != nil || len(left) != wantLeft || report.Deleted != 10-wantLeft {
					t.Errorf("%s: %d tags are left and %d reported, error %v; want %d left",
						name, len(left), report.Deleted, err, wantLeft)
				}
			})
		}
	}
}

func TestAChangeOfAnotherPolicyDoesNotStopRetention(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, decisions := withTenBuilds(t), 0
		own, _ := r.Rules()
		other := resource.RetentionRule{Repos: []string{"other/*"}}
		r.Rules = func() ([]resource.RetentionRule, error) {
			other.Newest++
			return []resource.RetentionRule{other, own[0]}, nil
		}
		r.Keep.Kubernetes = changingCluster{guard: func(context.Context) (meta.InUse, error) {
			decisions++
			<-time.After(time.Second)
			return nil, nil
		}}

		request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", http.NoBody)
		report, err := r.Retain(request, api.RetentionRequest{}, "ann")
		if err != nil || report.Deleted != 9 || decisions != 2 {
			t.Errorf("%d tags are deleted in %d decisions, error %v; want 9 in 2", report.Deleted, decisions, err)
		}
	})
}

func TestARuleThatIsWidenedDuringARunDeletesNoMore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, newest := withTenBuilds(t), 5
		own, _ := r.Rules()
		r.Rules = func() ([]resource.RetentionRule, error) {
			rule := own[0]
			rule.Newest, newest = newest, 1
			return []resource.RetentionRule{rule}, nil
		}

		request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", http.NoBody)
		if report, err := r.Retain(request, api.RetentionRequest{}, "ann"); err != nil || report.Deleted != 5 {
			t.Errorf("%d tags are deleted, error %v; want 5", report.Deleted, err)
		}
	})
}
