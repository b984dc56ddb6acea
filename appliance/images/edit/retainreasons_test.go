package edit_test

import (
	"context"
	"testing"

	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

func TestRetentionTellsACatalogFromTheCluster(t *testing.T) {
	r := newRetained(t, metatest.Open(t), 1)
	for day, tag := range []string{"a", "b", "c"} {
		r.put(tag, "ann", january(1+day))
	}
	listed, err := r.Meta.ResolveTag("app", "a")
	if err != nil {
		t.Fatal(err)
	}
	cluster := changingCluster{
		guard: func(context.Context) (meta.InUse, error) { return rollout{image: listed.Digest}, nil },
	}

	r.Keep.Components = func(keep.Search) keep.Guard { return cluster.guard }
	r.wantReasons(map[meta.Tag]string{"a": "operator catalog", "b": "not among", "c": "newest"})

	r.Keep.Kubernetes = cluster
	r.wantReasons(map[meta.Tag]string{"a": "cluster uses", "b": "not among", "c": "newest"})
}
