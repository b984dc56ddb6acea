package objects_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

func TestABlockWithoutPlatformsIsCompleted(t *testing.T) {
	n, index := newNode(t), ocitest.NewIndex("app")
	n.must(n.Meta.PutManifest(t.Context(), meta.PutManifest{
		Repo: "app", Digest: index.Digest, MediaType: index.MediaType, Payload: index.Payload,
	}))
	name, file := resource.BlockName(index.Digest), fmt.Sprintf(`{"digest": %q, "reason": "incident"}`, index.Digest)
	applyFile := func(result string, denied []digest.Digest) {
		t.Helper()
		d, err := resource.Decode([]byte(object(resource.BlockKind, name, file)))
		n.must(err)
		if unchanged, err := n.Unchanged(d); err != nil || unchanged != (result == api.ResultUnchanged) {
			t.Errorf("a sync gets unchanged = %t, %v; want %s", unchanged, err, result)
		}
		if a := n.apply(resource.BlockKind, name, file); a.Result != result || len(a.Warnings) > 0 {
			t.Errorf("got %s and the warnings %q, want %s", a.Result, a.Warnings, result)
		}
		for _, p := range index.Entries {
			if err := admission.New(n.Meta.DB).CheckBlock(p.Digest); (err != nil) != slices.Contains(denied, p.Digest) {
				t.Errorf("%s: %v, want denials of %s", p.Digest, err, denied)
			}
		}
	}
	both := []digest.Digest{index.Entries[0].Digest, index.Entries[1].Digest}
	applyFile(api.ResultCreated, both)
	applyFile(api.ResultUnchanged, both)
	for _, left := range [][]digest.Digest{both, both[:1], {}} { // as skerry block and skerry unblock store them
		spec, err := json.Marshal(resource.BlockSpec{
			Digest: index.Digest, Platforms: left, Image: "app:1", Reason: "incident", BlockedBy: "ann",
		})
		n.must(err)
		n.apply(resource.BlockKind, name, string(spec))
		applyFile(api.ResultUnchanged, left)
	}
}

func TestABlockOfAnUnknownImageGetsAWarning(t *testing.T) {
	d := digest.FromString("unknown")
	a := newNode(t).apply(resource.BlockKind, resource.BlockName(d), fmt.Sprintf(`{"digest": %q, "reason": "x"}`, d))
	if !slices.Contains(a.Warnings, objects.UnknownPlatforms) {
		t.Errorf("the warnings are %q", a.Warnings)
	}
}
