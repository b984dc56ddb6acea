package kubernetes

import (
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/admission/admissiontest"
	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/meta/metatest"
)

func TestAFindingNamesTheBlockOfAnImageThatIsNotStored(t *testing.T) {
	store, bad := metatest.Open(t), digest.FromString("bad")
	admissiontest.Block(t, store, bad)
	for _, c := range []struct {
		image digest.Digest
		kind  imagestream.ObstacleKind
		want  string
	}{
		{bad, imagestream.Missing, "is blocked: "},
		{bad, imagestream.Locked, "the usual advice"},
		{digest.FromString("other"), imagestream.Missing, "the usual advice"},
	} {
		obstacle := &imagestream.Obstacle{Kind: c.kind, Why: "the usual advice"}
		got := findingOf(admission.New(store.DB), "shop/app", imagestream.Reference{Digest: c.image}, obstacle)
		if got.State != string(c.kind) || !strings.Contains(got.Problem, c.want) {
			t.Errorf("got %+v, want %s with %q", got, c.kind, c.want)
		}
	}
}
