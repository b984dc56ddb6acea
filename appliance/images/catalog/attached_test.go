package catalog_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
)

func TestAgesOmitSignaturesOfVisibleImagesElsewhere(t *testing.T) {
	w := newWorld(t)
	w.push("sigs", "sha256-"+w.push("app", "1", 10).Encoded()+".sig", 1)
	q := api.TagsQuery{Repository: "sigs", Before: w.now.Add(time.Hour)}
	for _, c := range []struct {
		visible bool
		err     error
		listed  int
	}{{true, nil, 0}, {false, nil, 1}, {false, api.ErrUnsure, 0}} {
		v := api.Viewer{MayPull: func(_ context.Context, repo meta.RepoName) (bool, error) {
			if repo == "sigs" {
				return true, nil
			}
			return c.visible, c.err
		}}
		if page, err := w.Tags(t.Context(), v, q); !errors.Is(err, c.err) || len(page.Items) != c.listed {
			t.Errorf("%+v: listed %+v, %v", c, page.Items, err)
		}
	}
}
