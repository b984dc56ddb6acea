package centre_test

import (
	"slices"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/sites/sitestest"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

func TestASiteFetchesImagesTogetherAndTagsThemInOrder(t *testing.T) {
	sitestest.Run(t, func(w *sitestest.World) {
		image := func(tag meta.Tag) ocitest.Image { return ocitest.NewImage(string(tag), []byte(tag)) }
		tags := []meta.Tag{"a", "b", "c"}
		for _, tag := range tags {
			w.Must(w.Centre.Push("app", image(tag), tag))
		}
		w.Centre.EditRollout("all", func(spec *resource.RolloutSpec) {
			spec.Images = []resource.RolloutImages{{Repository: "app"}}
		})
		w.Pass(time.Second)
		ship := w.NewSite("ship", nil)
		ship.Slow.Store(new(digest.FromString("b")))
		ship.Join(false)
		for _, want := range [][]meta.Tag{tags[:1], tags} {
			w.Pass(40 * time.Second)
			w.Must(ship.Pull("app", image("c").Digest))
			if got, _, err := ship.Meta.Tags("app", "", 10); !slices.Equal(got, want) {
				w.T.Errorf("the site has the tags %v (%v), want %v", got, err, want)
			}
		}
	})
}
