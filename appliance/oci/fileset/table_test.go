package fileset_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/fileset"
	"skerry.dev/skerry/appliance/oci/manifest"
)

func randomName(random *rand.Rand) (name string) {
	pieces := []string{"a", "a", "b", "/", "/", ".", "0", `\`, `"`, "}", "<", "ü", "u\u0308"}
	for range random.IntN(5) {
		name += pieces[random.IntN(len(pieces))]
	}
	return name
}

func randomManifest(random *rand.Rand, layers int) []byte {
	m := ocispec.Manifest{Annotations: map[string]string{ocispec.AnnotationCreated: "2020-01-01T00:00:00Z"}}
	pick := func(all ...string) string { return all[random.IntN(len(all))] }
	for i := range layers {
		m.Layers = append(m.Layers, ocispec.Descriptor{
			Digest: digest.FromString(fmt.Sprint(i)), Size: random.Int64N(9) - 1,
			Annotations: map[string]string{
				pick(ocispec.AnnotationTitle, "org.cncf.model.filepath"): randomName(random),

				ocispec.AnnotationCreated:     pick("", "no time", "2021-01-01T00:00:00Z"),
				"io.deis.oras.content.unpack": pick("true", "false"),
			},
		})
	}
	payload, _ := json.MarshalIndent(m, "", " ")
	return append([]byte("\n"), payload...)
}

func TestATableFindsWhatTheParserFinds(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	payload := randomManifest(random, 400)
	model, _ := fileset.Of(manifest.Stored(payload))
	table := fileset.NewTable(manifest.Skim(payload))
	for range 150 {
		name, _ := fileset.Clean(randomName(random))
		want, exists := model.Find(name)
		if got, err := table.Find(payload, name); err != nil || exists != (got != nil) || exists && got[0] != want {
			t.Fatalf("find %q: %v, %v; want %v", name, got, err, want)
		}
		if got, err := table.Below(payload, name, true); err != nil || !slices.Equal(got, model.Below(name)) {
			t.Fatalf("below %q: %v, %v; want %v", name, got, err, model.Below(name))
		}
	}
	corrupt := bytes.Replace(payload, []byte(model[0].Digest), []byte(model[1].Digest), 1)
	if got, err := table.Find(corrupt, model[0].Name); !errors.Is(err, fileset.ErrChanged) {
		t.Errorf("a corrupt manifest gives %v, %v", got, err)
	}
}

func TestATableTakesAnyBytes(t *testing.T) {
	whole := randomManifest(rand.New(rand.NewPCG(3, 4)), 3)
	for i := range whole {
		for _, payload := range [][]byte{whole[:i], slices.Concat(whole[:i], whole[i+1:])} {
			if _, err := fileset.NewTable(manifest.Skim(payload)).Below(payload, "", false); err != nil {
				t.Fatalf("%q: %v", payload, err)
			}
		}
	}
}
