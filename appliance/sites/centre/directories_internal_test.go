package centre

import (
	"fmt"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/lru"
	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

func TestOnlyFilesAreLeftOutOfTheSearchForAttachments(t *testing.T) {
	store := metatest.Open(t)
	s := fileSkippingSource{graph.Stored{DB: store.DB, Repo: "a"}, lru.New[digest.Digest, struct{}](9)}
	for layerType, empty := range map[string]bool{"text/plain": true, ocispec.MediaTypeImageManifest: false} {
		payload := fmt.Appendf(nil, `{"layers":[{"mediaType":%q,"annotations":{%q:"x"}}]}%s`,
			layerType, ocispec.AnnotationTitle, strings.Repeat(" ", directoryBytesMin))
		p := meta.PutManifest{Repo: "a", Digest: digest.FromBytes(payload), MediaType: "a/b", Payload: payload}
		if err := store.PutManifest(t.Context(), p); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			kind, got, err := s.Manifest(t.Context(), p.Digest)
			if err != nil || kind != p.MediaType || (string(got) == "{}") != empty {
				t.Errorf("%s: type %s, %d bytes, %v", layerType, kind, len(got), err)
			}
		}
		other := fileSkippingSource{graph.Stored{DB: store.DB, Repo: "b"}, s.known}
		if _, _, err := other.Manifest(t.Context(), p.Digest); err == nil {
			t.Errorf("%s: found in another repository", layerType)
		}
	}
}
