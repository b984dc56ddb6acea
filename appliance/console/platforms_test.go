package console_test

import (
	"fmt"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

func TestImagesOfOnePlatformLookDifferent(t *testing.T) {
	w, as := team(t)
	put := func(kind, payload string, children ...digest.Digest) digest.Digest {
		d := digest.FromString(payload)
		w.must(w.store.PutManifest(t.Context(), meta.PutManifest{
			Repo: "web/win", Digest: d, MediaType: "application/vnd.oci.image." + kind + ".v1+json", Payload: []byte(payload),
			Manifests: children, Actor: "ann", Tags: []meta.Tag{meta.Tag(kind)},
		}))
		return d
	}
	image := func(compression string) digest.Digest {
		return put("manifest", fmt.Sprintf(`{"layers":[{"mediaType":"application/vnd.oci.image.layer.v1.tar+%s",`+
			`"digest":%q,"size":1}]}`, compression, digest.FromString(compression)))
	}
	gzip, zstd, missing := image("gzip"), image("zstd"), digest.FromString("missing")
	const windows = `{"digest":%q,"platform":{"os":"windows","architecture":"amd64","os.version":`
	put("index", fmt.Sprintf(`{"manifests":[`+windows+`"10.0.17763.1"}},`+windows+`"10.0.17763.1"}},`+
		windows+`"10.0.26100.2","os.features":["win32k"]}}]}`, gzip, zstd, missing), gzip, zstd, missing)
	_, page, _ := as["admin"].get("/console/images/web/win:index")
	wantText(t, page, "Layers of windows/amd64:10.0.17763.1\n<", ">windows/amd64:10.0.17763.1 (zstd)<",
		">windows/amd64:10.0.26100.2 (win32k)<")
}
