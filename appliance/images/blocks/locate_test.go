package blocks_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/meta"
)

func TestADigestIsFoundWhereTheViewerMayPull(t *testing.T) {
	w := newWorld(t)
	amd, arm := ocitest.NewImage("amd").On("amd64"), ocitest.NewImage("arm").On("arm64")
	index := ocitest.Index(amd, arm)
	w.push("a/index", index, "1")
	w.push("b/platform", amd, "x")
	w.push("c/other", arm, "y")
	w.pods, w.rollout = names{"b/platform:x"}, names{"a/index@" + index.Digest.String()}
	w.AtSites = func(context.Context, []api.AffectedImage) ([]api.SiteCopy, error) {
		return []api.SiteCopy{{Site: "ship"}}, nil
	}
	only := func(repo meta.RepoName) api.Viewer {
		return api.Viewer{MayPull: func(_ context.Context, r meta.RepoName) (bool, error) { return r == repo, nil }}
	}
	everything := []string{"a/index[1] rollout base", "b/platform[x] cluster", "ship"}

	for _, c := range []struct {
		viewer api.Viewer
		digest string
		want   []string
		err    error
	}{
		{api.Viewer{Admin: true}, amd.Digest.String(), everything, nil},
		{api.Viewer{Admin: true}, amd.Digest.Encoded()[:12], everything, nil},
		{only("a/index"), amd.Digest.String(), []string{"a/index[1] "}, nil},
		{only("c/other"), amd.Digest.String(), nil, meta.ErrNotFound},
		{only("c/other"), amd.Digest.Encoded()[:12], nil, meta.ErrNotFound},
		{only("c/other"), "latest", nil, api.ErrInvalid},
	} {
		found, err := w.Locate(t.Context(), c.viewer, c.digest)
		var got []string
		for _, i := range found.Images {
			got = append(got, fmt.Sprintf("%s%s %s", i.Repository, i.Tags, i.Use.Text(time.Now())))
		}
		for _, s := range found.Sites {
			got = append(got, s.Site)
		}
		if !errors.Is(err, c.err) || !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q and %v, want %q and %v", c.digest, got, err, c.want, c.err)
		}
	}
}

func TestAStaleNodeDoesNotSayThatADigestIsAbsent(t *testing.T) {
	w, image := newWorld(t), ocitest.NewImage("new")
	w.Confirm = func(context.Context) (bool, error) { return true, nil }
	for _, digest := range []string{image.Digest.String(), image.Digest.Encoded()[:12]} {
		if _, err := w.Locate(t.Context(), api.Viewer{}, digest); !errors.Is(err, meta.ErrUnavailable) {
			t.Errorf("%s: got %v", digest, err)
		}
	}

	w.push("a/app", image, "1")
	if found, err := w.Locate(t.Context(), api.Viewer{}, image.Digest.String()); err != nil || len(found.Warnings) != 1 {
		t.Errorf("got %+v and %v, want a warning", found, err)
	}
}

func TestABlockNamesOldSites(t *testing.T) {
	w := newWorld(t)
	w.push("a/app", ocitest.NewImage("bad"), "1")
	w.AtSites = func(context.Context, []api.AffectedImage) ([]api.SiteCopy, error) {
		return []api.SiteCopy{{Site: "mine", TooOld: true}, {Site: "mine", TooOld: true}, {Site: "ship"}}, nil
	}
	if got := w.block("a/app:1").Warnings; !slices.Contains(got, api.OldSitesWarning([]string{"mine"})) {
		t.Errorf("the warnings are %q", got)
	}
}
