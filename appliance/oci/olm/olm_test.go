package olm_test

import (
	_ "crypto/sha256"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"skerry.dev/skerry/appliance/oci/olm"
)

func file(content io.Reader) olm.Walk {
	return func(each func(string, io.Reader) error) error { return each("configs/a.yaml", content) }
}

func TestListReadsEveryLayout(t *testing.T) {
	const head = "schema: olm.bundle\npackage: a\nproperties:\n"
	const bundle = `{"schema":"olm.bundle","package":"a","image":"r.test/a:1"`
	for name, text := range map[string]string{
		"braces in strings": bundle + `,"name":"}\"}\\"}{"schema":"x","name":"{"}`,
		"a long string":     bundle + `,"name":"` + strings.Repeat(`\"x`, 70_000) + `"} {}`,
		"any value":         bundle + `,"properties":[{"type":"x","value":4.1},{"type":"y","value":{"kind":[]}}]}`,
		"another schema":    `{"entries":"all","image":{},"schema":"x","package":"b"}` + bundle + "}",
		"an invalid name":   bundle + `,"relatedImages":[{"image":"a b"},{"image":""}]}`,
		"as opm writes":     head + "- type: olm.csv.metadata\n  value:\n    a: |\n\n      b\n#\n    c: d\nimage: r.test/a:1",
		"an alias":          head + "  - type: olm.bundle.object\n    value: &i r.test/a:1\nimage: *i\n---\n",
	} {
		got, err := olm.List(file(strings.NewReader(text)))
		if err != nil || fmt.Sprint(got) != "map[a:[r.test/a:1]]" {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}

func TestABrokenCatalogIsNoShortList(t *testing.T) {
	const good = `{"schema":"olm.package","name":"a"}`
	for _, rest := range []io.Reader{
		strings.NewReader(`{"schema":`), strings.NewReader(`}`), strings.NewReader(`{"schema":"olm.bundle","image":1}`),
		iotest.ErrReader(errors.New("broken")),
	} {
		if got, err := olm.List(file(io.MultiReader(strings.NewReader(good), rest))); err == nil {
			t.Errorf("no error, and %v", got)
		}
	}
}

func TestImageNamesMeanWhatTheyMeanToACluster(t *testing.T) {
	pin := "@sha256:" + strings.Repeat("1", 64)
	for text, want := range map[string]string{
		"busybox": "docker.io/library/busybox:latest", "team/app:1": "docker.io/team/app:1",
		"r.test:5000/app:1" + pin: "r.test:5000/app" + pin,
		"/team/app":               "", "r.test/app:v*": "", "r.test/App": "", "r.test/app@sha256:12": "",
	} {
		if got, err := olm.ImageName(text); got != want || (err == nil) != (want != "") {
			t.Errorf("%s: %q, %v, want %q", text, got, err, want)
		}
	}
}
