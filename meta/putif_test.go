package meta_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// A registry that this version has not founded uses only commands of the previous release, for a day.
func TestAConditionalPushMovesOnlyTheExpectedTag(t *testing.T) {
	for _, founded := range []bool{true, false} {
		s, ctx := metatest.Open(t), t.Context()
		if founded {
			if err := s.Founded(ctx); err != nil {
				t.Fatal(err)
			}
		}
		random := rand.New(rand.NewPCG(1, 2))
		model := map[meta.Tag]digest.Digest{}
		for i := range 60 {
			tag := meta.Tag(fmt.Sprint("t", random.IntN(6)))
			was := []digest.Digest{"", model[tag], model["t0"]}[random.IntN(3)]
			p := manifest("a", fmt.Sprint(i), []meta.Tag{tag})
			p.Was = &was
			want := meta.ErrConflict
			if was == model[tag] {
				want = nil
				model[tag] = p.Digest
			}
			err := s.PutManifest(ctx, p)
			if now, _ := s.ResolveTag("a", tag); !errors.Is(err, want) || now.Digest != model[tag] {
				t.Fatalf("founded %t, push %d: %v and %s, want %v and %s", founded, i, err, now.Digest, want, model[tag])
			}
			if _, err := s.Manifest("a", p.Digest); want != nil && meta.Absent(err) != founded {
				t.Fatalf("founded %t: the manifest after a conflict: %v", founded, err)
			}
		}

		if err := s.SetQuotas(ctx, []meta.Quota{{Name: "q", Repository: "a", Tags: 1}}, "root"); err != nil {
			t.Fatal(err)
		}
		p := manifest("a", "more", []meta.Tag{"new"})
		p.Was = new(digest.Digest)
		if err := s.PutManifest(ctx, p); !errors.As(err, new(*meta.QuotaError)) {
			t.Errorf("founded %t: a tag above the quota: %v", founded, err)
		}
	}
}
