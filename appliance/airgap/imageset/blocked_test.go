package imageset_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/airgap/imageset"
	"skerry.dev/skerry/appliance/plain"
)

// imagesOf returns the images that a file asks for in a registry.
func imagesOf(t *testing.T, text string, r registry) (*imageset.Set, error) {
	f, err := imageset.Parse([]byte(text))
	if err != nil {
		return nil, err
	}
	return f.Images(t.Context(), r.files)
}

func TestBlockedHoldsForAllSpellings(t *testing.T) {
	for image, blocked := range map[string]string{
		"Up.test/two:1":         "up.test/two",
		"up.test/two:1":         "docker://UP.test:443/two:1",
		"up.test/two":           "up.test/two:latest",
		"docker.io/nginx:1":     "index.docker.io/library/nginx",
		"docker://up.test/a:v*": "up.test/a",
	} {
		s, err := imagesOf(t, "images: [up.test/one, '"+image+"']\nblocked: ['"+blocked+"']", nil)
		if err != nil || !slices.Equal(s.Images, []string{"up.test/one"}) || len(s.Notes) > 0 {
			t.Errorf("%s does not block %s: %+v, %v", blocked, image, s, err)
		}
	}
	s, err := imagesOf(t, kind+"  additionalImages: [{name: a.test/one}, {name: Up.test/two}]\n"+
		"  blockedImages: [{name: '^up.test/'}]", nil)
	if err != nil || len(s.Images) != 1 {
		t.Errorf("an expression does not block a host with a capital letter: %+v, %v", s, err)
	}
}

func TestBlockedHoldsForTheTagsOfAPattern(t *testing.T) {
	s, err := imagesOf(t, "images: ['up.test/a:v*']\nblocked: [up.test/a:v2]", nil)
	if err != nil || !s.Blocked("up.test/a:v2") || s.Blocked("up.test/a:v1") || len(s.Notes) > 0 {
		t.Errorf("%+v, %v", s, err)
	}
}

func TestBlockedThatMatchesNothingIsRefusedOrNamed(t *testing.T) {
	for _, blocked := range []string{"“up.test/a”", "up.test/*", "up.test/", "up.test/a:v*", "up.test/A", "a,b"} {
		if _, err := imagesOf(t, "images: [up.test/a]\nblocked: ['"+blocked+"']", nil); err == nil {
			t.Errorf("%s is accepted", blocked)
		}
	}
	if _, err := imageset.Parse([]byte(kind + "  blockedImages: [{name: “up.test/a”}]")); err == nil {
		t.Error("an expression with quotes is accepted")
	}
	s, err := imagesOf(t, "images: [up.test/team/a]\nblocked: [up.test/team]", nil)
	if err != nil || len(s.Notes) != 1 || !strings.Contains(s.Notes[0], "up.test/team") {
		t.Errorf("a namespace: %+v, %v", s, err)
	}
}

func TestAFilePastALimitIsRefused(t *testing.T) {
	for _, text := range []string{strings.Repeat("a:1\n", 1_000_000), "images:\n" + strings.Repeat("- a\n", 150_000)} {
		var err error
		allocations := testing.AllocsPerRun(1, func() { _, err = imageset.Parse([]byte(text)) })
		if !errors.Is(err, plain.ErrLimit) || allocations > 5*imageset.ImagesMax {
			t.Errorf("%.20q…: %v after %v allocations", text, err, allocations)
		}
	}
	deep := "a: " + strings.Repeat("[", 200) + strings.Repeat("]", 200)
	catalogs := registry{
		"a.test/deep": {"configs/a.yaml": "schema: olm.package\n---\n" + deep},
		"a.test/long": {"configs/a.json": `{"name": "` + strings.Repeat("a", 33<<20) + `"}`},
	}
	for _, text := range []string{
		"images:\n" + strings.Repeat("- a\n", imageset.ImagesMax+1),
		kind + "  blockedImages: [{name: '" + strings.Repeat("[a-z]{1000}", 100) + "'}]",
		pod("{}") + "---\n" + deep,
		kind + "  operators: [{catalog: a.test/deep}]",
		kind + "  operators: [{catalog: a.test/long}]",
	} {
		if _, err := imagesOf(t, text, catalogs); !errors.Is(err, plain.ErrLimit) {
			t.Errorf("%.120q: %.200v", text, err)
		}
	}
}

// A file and a catalog give an error, or images of which none is blocked.
func FuzzFile(f *testing.F) {
	const operators = kind + "  operators: [{catalog: a.test/index}]"
	f.Add("a:1 # b\nUp.test/c\n", "")
	f.Add(pod("{containers: [{image: a, args: [--image, 'a/b:1']}]}"), "")
	f.Add("images: [a, up.test/b:1]\nblocked: [Up.test/b]\nplatforms: [arm64]", "")
	f.Add(operators, "schema: olm.package\nname: a\ndefaultChannel: b\n---\nschema: olm.channel\npackage: a\nname: b\n"+
		"entries: [{name: c}]\n---\nschema: olm.bundle\npackage: a\nname: c\nimage: a.test/c")
	f.Add(operators+"\n  blockedImages: [{name: c$}]", `{"schema": "olm.package", "name": "a"} {"schema": "olm.channel"}`)
	f.Fuzz(func(t *testing.T, text, catalog string) {
		if strings.Contains(strings.ToLower(text), "helm") {
			return // a chart is read from the disk
		}
		s, err := imagesOf(t, text, registry{"a.test/index": {"configs/a.yaml": catalog}})
		if err == nil && (len(s.Images) == 0 || slices.ContainsFunc(s.Images, s.Blocked)) {
			t.Errorf("the images are %q", s.Images)
		}
	})
}
