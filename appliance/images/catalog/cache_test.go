package catalog_test

import (
	"context"
	"fmt"
	"reflect"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
)

func TestASecondListIsTheSameAndReadsNoBlob(t *testing.T) {
	w := newWorld(t)
	w.push("app", "", 70)
	child := w.push("app", "image", 50)
	index := fmt.Appendf(nil, `{"manifests":[{"digest":%q,"platform":{"os":"linux","architecture":"s390x"}}]}`, child)
	err := w.store.PutManifest(t.Context(), meta.PutManifest{
		Repo: "app", Digest: digest.FromBytes(index), MediaType: ocispec.MediaTypeImageIndex, Payload: index,
		Tags: []meta.Tag{"index"},
	})
	if err != nil {
		t.Fatal(err)
	}
	list := func() (all []api.TaggedImage) {
		for _, untagged := range []bool{false, true} {
			p, err := w.Tags(t.Context(), api.Viewer{}, api.TagsQuery{Repository: "app", Untagged: untagged})
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, p.Items...)
		}
		return all
	}
	first := list()
	w.Blob = func(context.Context, meta.RepoName, digest.Digest, int) ([]byte, error) { return nil, meta.ErrNotFound }
	if second := list(); len(first) != 3 || !reflect.DeepEqual(first, second) {
		t.Errorf("first list %+v, second list %+v", first, second)
	}
}
