package results_test

import (
	"errors"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/scans/results"
	"skerry.dev/skerry/appliance/scans/scan"
)

func TestAFullNameFindsProbableAndOwnedJars(t *testing.T) {
	segment, err := results.Write(t.TempDir(), 1<<20, func(w *results.Writer) error {
		return errors.Join(
			w.Package(&scan.Package{Name: "a:core", Path: "/owned", Owner: "liba"}),
			w.Package(&scan.Package{Name: "b:core", Path: "/other"}),
			w.Package(&scan.Package{Name: "core", Path: "/probable", Probable: true, Assumed: "c:core or d:core"}),
			w.Package(&scan.Package{Name: "core", Path: "/npm"}),
			w.Result(results.Key{}, 0, &scan.Result{Packages: []uint32{0, 1, 2, 3}}))
	})
	if err != nil {
		t.Fatal(err)
	}
	defer segment.Close()
	// A hit that is only found, and not named so, has a question mark. The allowlist does not apply to it.
	for name, want := range map[string]string{"a:core": "/ownedliba /probable?", "d:core": "/probable", "a:": ""} {
		var got []string
		err := segment.Packages(name).In(segment.Entry(results.Key{}), func(h *results.Hit) {
			got = append(got, h.Path+h.Owner+map[bool]string{false: "?"}[h.Named(name)])
		})
		if err != nil || strings.Join(got, " ") != want {
			t.Errorf("%s: %q, %v; want %s", name, got, err, want)
		}
	}
	for text, want := range map[string]string{"a:core": "/owned /probable", "D:co": "/probable", "other": ""} {
		var got []string
		err := segment.Containing(text).In(segment.Entry(results.Key{}), func(h *results.Hit) { got = append(got, h.Path) })
		if err != nil || strings.Join(got, " ") != want {
			t.Errorf("a part of a name, %s: %q, %v; want %s", text, got, err, want)
		}
	}
}
