package imageapi_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	imagev1 "github.com/openshift/api/image/v1"
	apimeta "k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"skerry.dev/skerry/kube/apiserver"
	"skerry.dev/skerry/meta"
)

func numbered(i int) meta.Tag { return meta.Tag(fmt.Sprintf("t%04d", i)) }

// fill gives a repository the numbered tags below n, a multiple of ten. The last ones are the newest.
func (w *world) fill(repo meta.RepoName, n int) {
	w.t.Helper()
	m := w.manifest(w.t.Context(), repo, "image")
	for i := range n {
		if m.Tags = append(m.Tags, numbered(i)); len(m.Tags) == 10 {
			w.must(w.PutManifest(w.t.Context(), m))
			m.Tags = nil
		}
	}
}

// referTo replaces the object of team/app by a large one, in which some tags refer to another registry.
func (w *world) referTo(tags ...meta.Tag) {
	w.t.Helper()
	var s imagev1.ImageStream
	s.Annotations = map[string]string{"padding": strings.Repeat("x", 16<<10)}
	for _, tag := range tags {
		s.Spec.Tags = append(s.Spec.Tags, imagev1.TagReference{Name: string(tag) + "-only-in-spec"})
		s.Status.Tags = append(s.Status.Tags, imagev1.NamedTagEventList{Tag: string(tag), Items: []imagev1.TagEvent{{
			Created: metav1.NewTime(w.now().Add(time.Second)), DockerImageReference: "quay.test/acme/app",
		}}})
	}
	doc, err := json.Marshal(s)
	w.must(err)
	_, err = w.PutResource(w.t.Context(), meta.Resource{Kind: meta.StreamKind, Name: "team/app", Doc: doc})
	w.must(err)
}

// checkRow compares the row of team/app with the row of the entire stream on a node that has cached nothing.
func (w *world) checkRow(when string) {
	w.t.Helper()
	k := apiserver.Key{Namespace: "team", Name: "app"}
	all := w.node().Resources()
	fresh := all[slices.IndexFunc(all, func(r apiserver.Resource) bool { return r.Name == "imagestreams" })]
	s, err := fresh.Get(w.ctx(), k)
	w.must(err)
	o, err := w.by["imagestreams"].GetRow(w.ctx(), k)
	w.must(err)
	row, want := o.(*apiserver.Row), fresh.Row(s)
	if !slices.Equal(row.Cells, want) || !reflect.DeepEqual(row.ObjectMeta, s.(*imagev1.ImageStream).ObjectMeta) {
		w.t.Fatalf("%s: row %v, want %v with the metadata of the stream", when, row.Cells, want)
	}
}

func TestARowEqualsThatOfTheEntireStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // the row has an age
		w, ctx := newWorld(t), t.Context()
		w.tick = 300 * time.Millisecond
		w.fill("team/app", 160)
		undelete := func(tag meta.Tag) error {
			_, err := w.UndeleteTag(ctx, "team/app", tag, "alice")
			return err
		}
		w.must(w.DeleteTag(ctx, "team/app", numbered(0), "alice"))
		w.must(undelete(numbered(0)))
		w.checkRow("a restored tag has the time of its push")
		_, err := w.Prune(ctx, meta.Prune{})
		w.must(err)
		w.checkRow("pruning has removed that push")

		for i := 80; i < 160; i++ {
			w.must(w.DeleteTag(ctx, "team/app", numbered(i), "alice"))
		}
		for i := range 50 {
			w.must(w.DeleteTag(ctx, "team/app", numbered(i), "alice"))
			w.must(undelete(numbered(i)))
		}
		w.checkRow("the newest tags are deleted, and old ones have changed")

		random := rand.New(rand.NewPCG(1, 2))
		for step := range 100 {
			tag := numbered(random.IntN(170))
			switch random.IntN(4) {
			case 0:
				w.push("team/app", fmt.Sprint(step%3), tag)
			case 1:
				err = w.DeleteTag(ctx, "team/app", tag, "alice")
			case 2:
				err = undelete(tag)
			case 3:
				w.referTo(tag)
			}
			if !meta.Absent(err) && !errors.Is(err, meta.ErrConflict) {
				w.must(err)
			}
			w.checkRow(fmt.Sprint("step ", step))
		}
	})
}

func TestTablesOfRowsEqualTablesOfStreams(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		for _, repo := range []meta.RepoName{"team/app", "team/other", "secret/app"} {
			w.fill(repo, 70)
		}
		table := func(r apiserver.Resource, path string) string {
			request := httptest.NewRequest(http.MethodGet, "/apis/image.openshift.io/v1/"+path, nil)
			request.Header.Set("Accept", "application/json;as=Table;v=v1;g=meta.k8s.io")
			response := httptest.NewRecorder()
			apiserver.Handler(apiserver.Config{
				Resources: []apiserver.Resource{r}, Log: slog.New(slog.DiscardHandler),
				User: func(*http.Request) (apiserver.User, error) { return user("team/"), nil },
			}).ServeHTTP(response, request)
			return response.Body.String()
		}
		withoutRows := w.by["imagestreams"]
		withoutRows.GetRow, withoutRows.ListRows = nil, nil
		for path, has := range map[string]string{
			"imagestreams":                       "more...",
			"imagestreams?limit=1":               `"continue"`,
			"imagestreams?includeObject=Object":  "dockerImageReference",
			"namespaces/team/imagestreams/app":   "more...",
			"namespaces/team/imagestreams/none":  "NotFound",
			"namespaces/secret/imagestreams/app": "Failure",
		} {
			got, want := table(w.by["imagestreams"], path), table(withoutRows, path)
			if got != want || !strings.Contains(got, has) {
				t.Errorf("%s: %s, want %s with %s", path, got, want, has)
			}
		}
	})
}

func TestPagesOfTagsEqualTheEntireList(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.fill("team/app", 10)
	w.fill("team/other", 10)
	w.referTo("a", numbered(2), numbered(3), numbered(4), numbered(5), "t0007x", "z")
	for resource, count := range map[string]int{"imagestreamtags": 16, "imagetags": 30} {
		read := func(o apiserver.ListOptions) (all []runtime.Object) {
			for range count {
				page, err := w.by[resource].List(w.ctx(), "team", o)
				w.must(err)
				items, err := apimeta.ExtractList(page)
				w.must(err)
				all = append(all, items...)
				if o.Continue = page.(metav1.ListInterface).GetContinue(); o.Continue == "" {
					break
				}
			}
			return all
		}
		want := read(apiserver.ListOptions{})
		for _, limit := range []int64{1, 2, 3, 7} {
			if got := read(apiserver.ListOptions{Limit: limit}); len(got) != count || !reflect.DeepEqual(got, want) {
				t.Errorf("%s in pages of %d: %d items, want the %d of the entire list", resource, limit, len(got), count)
			}
		}
		for i, item := range want {
			name := item.(metav1.Object).GetName()
			if got := read(apiserver.ListOptions{Name: name}); !reflect.DeepEqual(got, want[i:i+1]) {
				t.Errorf("%s %s differs from the item in the entire list", resource, name)
			}
		}
	}
}

func TestATagAPageAndARowDoNotReadOtherTags(t *testing.T) {
	w := newWorld(t)
	w.fill("small/app", 100)
	w.fill("large/app", 1000)
	allocations := func(namespace string) float64 {
		return testing.AllocsPerRun(3, func() {
			w.push(meta.RepoName(namespace+"/app"), w.now().String(), "latest")
			for _, resource := range []string{"imagestreamtags", "imagetags"} {
				_, err := w.by[resource].Get(w.ctx(), apiserver.Key{Namespace: namespace, Name: "app:latest"})
				w.must(err)
				_, err = w.by[resource].List(w.ctx(), namespace, apiserver.ListOptions{Limit: 10})
				w.must(err)
			}
			_, err := w.by["imagestreams"].ListRows(w.ctx(), namespace, apiserver.ListOptions{})
			w.must(err)
		})
	}
	if small, large := allocations("small"), allocations("large"); large > 2*small {
		t.Errorf("%v allocations among 100 tags, but %v among 1000", small, large)
	}
}
