package blobstore

import (
	"path"
	"testing"

	"github.com/opencontainers/go-digest"
)

func TestBlobDirectoriesAreSyncedTogetherBeforeTheirUse(t *testing.T) {
	r := &recorder{dir: t.TempDir()}
	s := r.open(t)
	for i := range 4 * shardsSingly {
		r.push(t, s, []byte{byte(i)}, digest.SHA256)
	}
	syncs := 0
	madeAt := map[string]int{} // the number of syncs before the first mkdir
	for _, o := range r.ops {
		_, made := madeAt[o.name]
		switch {
		case o.kind == "mkdir" && !made:
			madeAt[o.name] = syncs
		case o.kind == "syncdir" && o.name == "blobs/sha256":
			syncs++
		case o.kind == "rename" && madeAt[path.Dir(o.target())] == syncs:
			t.Errorf("%s is published in a directory that is not durable", o.target())
		}
	}
	if syncs == 0 || syncs > shardsSingly {
		t.Errorf("%d syncs for the directories, want 1 to %d", syncs, shardsSingly)
	}
}
