package cache_test

import (
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube/resource"
)

const (
	listWait = 12 * time.Second
	pageTime = 2 * time.Second
)

// A pagedList is an upstream's list of tags, with one tag on each page. The last page has the newest version.
type pagedList struct{ pages, version atomic.Int64 }

func (l *pagedList) newest() string { return fmt.Sprint("v", l.version.Load()) }

func (l *pagedList) serve(r *http.Request, up http.RoundTripper) (*http.Response, error) {
	if !strings.HasSuffix(r.URL.Path, "/tags/list") {
		return up.RoundTrip(r)
	}
	if !wait.For(r.Context(), pageTime) {
		return nil, r.Context().Err()
	}

	page, _ := strconv.ParseInt(r.URL.Query().Get("page"), 10, 64) // the first one has no number
	tag, header := l.newest(), http.Header{}
	if page+1 < l.pages.Load() {
		tag = fmt.Sprint("old", page)
		header.Set("Link", fmt.Sprintf(`<%s?page=%d>; rel="next"`, r.URL.Path, page+1))
	}
	body := io.NopCloser(strings.NewReader(`{"tags":["` + tag + `"]}`))
	return &http.Response{StatusCode: http.StatusOK, Header: header, Body: body, Request: r}, nil
}

// poll lists the tags as Flux does, and then waits for its next poll. The list must come within listWait.
func (f *factory) poll() []string {
	f.t.Helper()
	began := time.Now()
	var list struct{ Tags []string }
	f.must(json.Unmarshal(f.send(http.MethodGet, "tags/list").Body.Bytes(), &list))
	if took := time.Since(began); took > listWait || len(list.Tags) == 0 {
		f.t.Fatalf("the list %v took %v", list.Tags, took)
	}

	f.pass(10 * time.Minute)
	return list.Tags
}

func withCachedTag(t *testing.T, test func(*factory, *pagedList)) {
	inFactory(t, resource.Upstream{FreshFor: time.Minute}, func(f *factory) {
		f.release(f.build("amd64"))
		f.pullOn(new(machine))

		list := new(pagedList)
		f.fail(list.serve)
		test(f, list)
	})
}

func TestAPollerSeesANewVersionBehindASlowList(t *testing.T) {
	for pages, polls := range map[int64]int{1: 1, 2: 1, 5: 1, 7: 2, 35: 2} {
		withCachedTag(t, func(f *factory, list *pagedList) {
			list.pages.Store(pages)
			for range 2 {
				list.version.Add(1)
				for n := 1; n <= polls; n++ {
					if tags := f.poll(); slices.Contains(tags, list.newest()) != (n == polls) {
						t.Errorf("poll %d of a list that takes %v gets %v", n, pageTime*time.Duration(pages), tags)
					}
				}
			}
		})
	}
}

// A registry's mirror can list the tags while the registry itself fails.
func TestASlowListThatArrivesInAnOutageServesTheNextPoll(t *testing.T) {
	withCachedTag(t, func(f *factory, list *pagedList) {
		list.pages.Store(2)
		f.fail(func(r *http.Request, up http.RoundTripper) (*http.Response, error) {
			if r.URL.Host == "mirror.test" {
				return list.serve(r, up)
			}
			return responds(http.StatusServiceUnavailable, anyRequest)(r, up)
		})
		f.kube.mirrorSet.Store(new(`{"kind": "ImageTagMirrorSet",
			"spec": {"imageTagMirrors": [{"source": "up.test", "mirrors": ["mirror.test"]}]}}`))
		f.pass(time.Hour)
		f.send(http.MethodGet, "manifests/absent") // the mirror lacks it, so the registry's outage begins

		f.poll()
		if tags := f.poll(); !slices.Contains(tags, list.newest()) {
			t.Errorf("the second poll gets %v", tags)
		}
	})
}

func TestEachOutageGivesTheCachedTagsInTime(t *testing.T) {
	isList := gets("/tags/list")
	for name, outage := range map[string]fault{
		"unreachable": unreachable,
		"silent":      silent(anyRequest),
		"503":         responds(http.StatusServiceUnavailable, anyRequest),
		"429":         responds(http.StatusTooManyRequests, isList),
		"firewall":    responds(http.StatusForbidden, anyRequest),
		"hanging": func(r *http.Request, _ http.RoundTripper) (*http.Response, error) {
			<-r.Context().Done()
			return nil, r.Context().Err()
		},
	} {
		withCachedTag(t, func(f *factory, _ *pagedList) {
			f.poll()
			f.fail(outage)
			for range 3 {
				if tags := f.poll(); !slices.Equal(tags, []string{"1"}) {
					t.Errorf("%s: the list has %v", name, tags)
				}
			}
		})
	}
}

// Whatever came before, the third poll sees a new version, or in an outage only the cached tags.
func TestListsRecoverFromAnyHistory(t *testing.T) {
	for seed := range uint64(5) {
		withCachedTag(t, func(f *factory, list *pagedList) {
			random := rand.New(rand.NewPCG(seed, 0))
			for step := range 20 {
				list.pages.Store(1 + random.Int64N(12))
				list.version.Add(1)
				outage := []fault{nil, nil, unreachable, silent(anyRequest)}[random.IntN(4)]
				if f.fail(list.serve); outage != nil {
					f.fail(outage)
				}
				if random.IntN(5) == 0 {
					f.restart()
				}

				f.poll()
				f.poll()
				tags := f.poll()
				if outage == nil && !slices.Contains(tags, list.newest()) || outage != nil && len(tags) > 1 {
					t.Fatalf("seed %d, step %d, outage: %t: the list has %v", seed, step, outage != nil, tags)
				}
			}
		})
	}
}
