package bundle_test

import (
	"context"
	"path/filepath"
	"slices"
	"testing"

	"skerry.dev/skerry/appliance/airgap/bundle"
)

func TestABlockedTagOfAPatternIsLeftOut(t *testing.T) {
	s := newSite(t)
	s.push("team/app", "v1", 1, nil, 10)
	s.push("team/app", "v2", 2, nil, 10)
	c := s.creator()
	c.Named = func(context.Context) (bundle.Wanted, error) {
		return bundle.Wanted{
			Images: []string{"team/app:v*"}, Blocked: func(image string) bool { return image == "team/app:v2" },
		}, nil
	}
	x, err := c.Create(t.Context(), filepath.Join(t.TempDir(), "out"), bundle.Request{File: "list", PartSize: 1 << 30})
	if err != nil || !slices.Equal(x.Names(), []string{"team/app:v1"}) {
		t.Errorf("the bundle has %q: %v", x.Names(), err)
	}
}
