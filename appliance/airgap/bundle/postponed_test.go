package bundle_test

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/airgap/bundle"
)

func TestTheSameCommandCompletesABundleAfterDeadStorage(t *testing.T) {
	near, far, dir := newSite(t), newSite(t), t.TempDir()
	first := near.push("a", "1", 1, nil, mib+100)
	var rest []image
	for n := range 3 {
		rest = append(rest, near.push("b", fmt.Sprint(n), 2, nil, mib/2+n))
	}
	failing := func(part string) flaky {
		return flaky{near, func(r *http.Request) int {
			if strings.Contains(r.URL.Path, part) {
				return http.StatusBadGateway
			}
			return 0
		}}
	}

	// The bundle stays usable while the storage, the whole registry or one layer fails.
	for _, step := range []struct {
		part    string
		lacking int
	}{{"/b/blobs/", 3}, {"/", 3}, {rest[2].blobs[0].Digest.String(), 1}} {
		err := failing(step.part).create(dir, "r.test/a:1", "r.test/b:*")
		if lacking, is := errors.AsType[*bundle.LackingError](err); !is || len(lacking.Images) != step.lacking {
			t.Fatalf("%+v: %v", step, err)
		}
		if r := load(t, dir, newSite(t)); len(r.Damaged) > 0 || r.Tags != 4-step.lacking {
			t.Fatalf("%+v: loaded %+v", step, r)
		}
	}

	if err := failing("nothing").create(dir, "r.test/b:*"); !strings.Contains(fmt.Sprint(err), "already a bundle") {
		t.Errorf("another request: %v", err)
	}

	near.must(failing("/v2/a/").create(dir, "r.test/a:1", "r.test/b:*"))
	load(t, dir, far)
	far.holds("r.test/a", "1", first)
	for n, i := range rest {
		far.holds("r.test/b", fmt.Sprint(n), i)
	}
	if _, err := os.Stat(filepath.Join(dir, "incomplete.json")); err == nil {
		t.Error("the complete bundle has a state")
	}
}

func TestALayerThatRecoversBeforeTheEndIsInTheBundle(t *testing.T) {
	near := newSite(t)
	bad, slow := near.push("a", "1", 1, nil, 100), near.push("a", "2", 2, nil, 200)
	began := sync.OnceValue(time.Now)
	near.must(flaky{near, func(r *http.Request) int {
		if strings.HasSuffix(r.URL.Path, slow.blobs[0].Digest.String()) {
			<-time.After(6 * time.Minute)
		}
		if strings.HasSuffix(r.URL.Path, bad.blobs[0].Digest.String()) && time.Since(began()) < 4*time.Minute {
			return http.StatusServiceUnavailable
		}
		return 0
	}}.create(t.TempDir(), "r.test/a:*"))
}
