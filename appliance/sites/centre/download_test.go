package centre_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/sites/sitestest"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

func TestASiteFetchesImagesTogetherAndTagsThemInOrder(t *testing.T) {
	sitestest.Run(t, func(w *sitestest.World) {
		tags := []meta.Tag{"a", "b", "c", "d", "e"}
		for _, tag := range tags {
			layers := [][]byte{[]byte(tag)}
			for n := 0; n < map[meta.Tag]int{"a": 30, "c": 80}[tag]; n++ { // the others overtake these
				layers = append(layers, fmt.Append(nil, n))
			}
			w.Must(w.Centre.Push("app", ocitest.NewImage(string(tag), layers...), tag))
		}
		w.Centre.EditRollout("all", func(spec *resource.RolloutSpec) {
			spec.Images = []resource.RolloutImages{{Repository: "app"}}
		})
		w.Pass(time.Second)
		ship := w.NewSite("ship", nil)
		ship.Join(false)
		ship.Messages.Store(sitestest.Plenty)
		last := ocitest.NewImage("e", []byte("e")).Digest
		var got []meta.Tag
		overtaken := false
		for step := 0; step < 5000 && len(got) < len(tags); step++ {
			w.Pass(time.Millisecond)
			got, _, _ = ship.Meta.Tags("app", "", 10) // a missing repository has no tags
			if !slices.Equal(got, tags[:len(got)]) {
				w.T.Fatalf("the site has the tags %v", got)
			}
			if len(got) < 3 && ship.Pull("app", last) == nil {
				overtaken = true
			}
		}
		if len(got) < len(tags) || !overtaken {
			w.T.Errorf("the site has the tags %v; overtaken: %t", got, overtaken)
		}
	})
}
