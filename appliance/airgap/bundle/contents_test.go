package bundle_test

import (
	"slices"
	"testing"
)

func TestContentsCountAttachmentsApartFromImages(t *testing.T) {
	t.Parallel()
	near := newSite(t)
	app := near.push("app", "1", 1, nil)
	pinned := "tool@" + near.push("tool", "", 2, nil).Digest.String()
	near.push("app", "", 3, &app.Descriptor, 10)
	near.push("app", "sha256-"+app.Digest.Encoded()+".sig", 4, nil, 10)
	dir, x := create(t, near, request("app:1", pinned))
	c := x.Contents(dir)
	if !slices.Equal(c.Tagged, []string{"app:1"}) || !slices.Equal(c.Pinned, []string{pinned}) || c.Attachments != 2 {
		t.Errorf("%+v", c)
	}
}
