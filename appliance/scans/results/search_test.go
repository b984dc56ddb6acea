package results_test

import (
	"errors"
	"fmt"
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

func TestASearchReadsTablesThatExceedItsCache(t *testing.T) {
	const count, stride = 20_000, 7919
	var members []uint32
	segment, err := results.Write(t.TempDir(), 1<<24, func(w *results.Writer) error {
		err := w.Vulnerability(&scan.Vulnerability{ID: "CVE-1"})
		for n := range uint32(count) {
			p := scan.Package{Name: fmt.Sprint("p", n), Findings: []scan.Finding{{FixedIn: fmt.Sprint("v", n)}}}
			err = errors.Join(err, w.Package(&p))
			members = append(members, n*stride%count)
		}
		return errors.Join(err, w.Result(results.Key{}, 0, &scan.Result{Packages: members}))
	})
	if err != nil {
		t.Fatal(err)
	}
	defer segment.Close()

	err = segment.Findings([]string{"CVE-1"}).In(segment.Entry(results.Key{}), func(h *results.Hit) {
		if want := fmt.Sprint("p", members[0], "v", members[0]); h.Package+h.FixedIn != want {
			t.Fatalf("got %+v, want %s", h, want)
		}
		members = members[1:]
	})
	if err != nil || len(members) > 0 {
		t.Errorf("%d packages are missing: %v", len(members), err)
	}
}
