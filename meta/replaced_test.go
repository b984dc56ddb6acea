package meta_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

func TestATagHasLeftTheImagesThatItsFullHistoryLacks(t *testing.T) {
	w := newWorld(t)
	neverTagged := w.push(manifest("a", "by digest", nil))
	var replaced []digest.Digest
	for n := range 130 {
		w.pass(time.Minute)
		index := manifest("a", fmt.Sprint("index", n), []meta.Tag{"latest"})
		index.Manifests = []digest.Digest{w.push(manifest("a", fmt.Sprint("platform", n), nil))}
		replaced = append(replaced, w.push(index), index.Manifests[0])
	}

	all, err := w.LooseIn("a")
	w.must(err)
	for n, d := range replaced[:len(replaced)-2] {
		if m := all[d]; !m.Replaced.After(m.Put) {
			t.Errorf("manifest %d was pushed at %v, and replaced at %v", n, m.Put, m.Replaced)
		}
	}
	if m, found := all[neverTagged]; !found || !m.Replaced.IsZero() {
		t.Errorf("the image that never had a tag is %+v", m)
	}
}

func TestBuildsWithOwnTagsMakeNoOtherImageReplaced(t *testing.T) {
	w := newWorld(t)
	neverTagged := w.push(manifest("a", "by digest", nil))
	for n := range 130 {
		w.pass(time.Minute)
		w.push(manifest("a", fmt.Sprint("build", n), []meta.Tag{"latest", meta.Tag(fmt.Sprint("build-", n))}))
	}

	all, err := w.LooseIn("a")
	w.must(err)
	if m, found := all[neverTagged]; !found || !m.Replaced.IsZero() {
		t.Errorf("the image that never had a tag is %+v", m)
	}
}
