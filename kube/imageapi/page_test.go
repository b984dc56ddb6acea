package imageapi_test

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"

	imagev1 "github.com/openshift/api/image/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"skerry.dev/skerry/kube/apiserver"
	"skerry.dev/skerry/meta"
)

// readAll returns the names in all pages and parts of a list, and the number of those.
func (w *world) readAll(resource string, limit int64) (names []string, parts int) {
	w.t.Helper()
	o := apiserver.ListOptions{Limit: limit, Part: func(part runtime.Object) error {
		parts++
		return apimeta.EachListItem(part, func(item runtime.Object) error {
			names = append(names, item.(metav1.Object).GetName())
			return nil
		})
	}}
	for more := true; more && parts < 100; more = limit > 0 && o.Continue != "" {
		page, err := w.by[resource].List(w.ctx(), "", o)
		w.must(err)
		w.must(o.Part(page))
		o.Continue = page.(metav1.ListInterface).GetContinue()
	}
	return names, parts
}

func TestLargeListsComeInParts(t *testing.T) {
	t.Parallel()
	const streams, tags = 4, 2100
	w := newWorld(t)
	for i := range streams {
		w.fill(meta.RepoName(fmt.Sprint("team/app", i)), tags)
	}

	counts := map[string]int{"imagestreams": streams, "imagestreamtags": streams * tags, "imagetags": streams * tags}
	for resource, want := range counts {
		for _, limit := range []int64{0, 100_000} {
			names, parts := w.readAll(resource, limit)
			if len(names) != want || parts < 2 || !slices.IsSorted(names) || len(slices.Compact(names)) != want {
				t.Errorf("%s, limit %d: %d names in %d parts, want %d in several", resource, limit, len(names), parts, want)
			}
		}

		gone := apiserver.ListOptions{Part: func(runtime.Object) error { return io.ErrClosedPipe }}
		if _, err := w.by[resource].List(w.ctx(), "", gone); !errors.Is(err, io.ErrClosedPipe) {
			t.Errorf("%s: a lost part gives %v", resource, err)
		}
	}

	changes, err := w.by["imagestreams"].Watch(w.ctx(), "", apiserver.ListOptions{})
	w.must(err)
	defer changes.Stop()
	for i := range streams {
		s := (<-changes.ResultChan()).Object.(*imagev1.ImageStream)
		if s.Name != fmt.Sprint("app", i) || len(s.Status.Tags) != tags {
			t.Errorf("event %d has %s with %d tags", i, s.Name, len(s.Status.Tags))
		}
	}
}

func TestPagesHaveEachImageOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	var want []string
	for i := range 20 {
		w.push("team/all", fmt.Sprint(i))
		want = append(want, w.push(meta.RepoName(fmt.Sprint("team/app", i%3)), fmt.Sprint(i)).String())
	}
	slices.Sort(want)

	for _, limit := range []int64{0, 1, 3, 20} {
		if got, _ := w.readAll("images", limit); !slices.Equal(got, want) {
			t.Errorf("limit %d: %v, want %v", limit, got, want)
		}
	}
}
