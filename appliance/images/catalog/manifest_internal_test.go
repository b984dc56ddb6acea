package catalog

import (
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

func TestACacheIndexHasASizeAndLacksNoPlatform(t *testing.T) {
	d := digest.FromString("blob").String()
	index := `{"manifests": [
		{"mediaType": "application/vnd.oci.image.layer.v1.tar+gzip", "digest": "` + d + `", "size": 100},
		{"mediaType": "application/vnd.buildkit.cacheconfig.v0", "digest": "` + d + `", "size": 7}]}`
	o, err := new(Catalog).outline(t.Context(), "team/cache", meta.Manifest{Payload: []byte(index)})
	if err != nil || len(o.platforms) != 1 || o.platforms[0].Missing || o.platforms[0].Bytes != 107 {
		t.Errorf("%+v, %v", o, err)
	}
}
