package imageset_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// operatorPackage writes a package with the default channel stable. Each channel is "NAME: ENTRY ENTRY ...". An entry
// is a version, then <VERSION for the version that it replaces, then ~VERSION for each version that it skips. The
// channel "-" is not written, so its bundles are in no channel. The image of a bundle is r.test/PACKAGE:VERSION.
func operatorPackage(name string, channels ...string) string {
	text := fmt.Sprintf(`{"schema":"olm.package","name":%q,"defaultChannel":"stable"}`, name)
	for _, c := range channels {
		channel, list, _ := strings.Cut(c, ":")
		var entries []string
		for e := range strings.FieldsSeq(list) {
			parts := strings.Split(e, "~")
			version, replaces, _ := strings.Cut(parts[0], "<")
			skips := strings.ReplaceAll(fmt.Sprintf("%q", parts[1:]), " ", ",")
			entries = append(entries, fmt.Sprintf(`{"name":%q,"replaces":%q,"skips":%s}`, version, replaces, skips))
			text += fmt.Sprintf(`{"schema":"olm.bundle","package":%q,"name":%q,"image":"r.test/%[1]s:%[3]s",
				"properties":[{"type":"olm.package","value":{"version":%[2]q}}]}`,
				name, version, strings.ReplaceAll(version, "+", "_"))
		}
		if channel != "-" {
			text += fmt.Sprintf(`{"schema":"olm.channel","package":%q,"name":%q,"entries":[%s]}`,
				name, channel, strings.Join(entries, ","))
		}
	}
	return text
}

// An operatorRow is one rule for an entry of mirror.operators.
type operatorRow struct {
	rule    string
	catalog string // "" means the channels stable and fast of the package a
	entry   string
	want    string // the images without the catalog, and without the repository of a
	says    string // a part of the notes; or a part of the error, if want is ""
}

func (c operatorRow) run(t *testing.T) {
	t.Helper()
	catalog := cmp.Or(c.catalog, operatorPackage("a",
		"stable: 1.0.0 1.1.0<1.0.0 1.1.5<1.1.0 1.2.0<1.1.5", "fast: 1.2.0 2.0.0<1.2.0"))
	s, err := imagesOf(t, kind+"  operators: [{catalog: "+index+", "+c.entry+"}]",
		registry{index: {"configs/catalog.json": catalog}})
	if err != nil {
		if c.want != "" || !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: %v, want %q %q", c.rule, err, c.want, c.says)
		}
		return
	}
	short := strings.NewReplacer("r.test/a:", "", "r.test/b:", "b/", "_", "+")
	got := short.Replace(strings.Join(slices.Sorted(slices.Values(s.Images[1:])), " "))
	if c.want == "" || got != c.want || !strings.Contains(strings.Join(s.Notes, "\n"), c.says) {
		t.Errorf("%s: got %q %q, want %q %q", c.rule, got, s.Notes, c.want, c.says)
	}
	r := newCatalogs(t)
	r.push(map[string]string{"configs/catalog.json": catalog})
	if filtered := r.resolve("{catalog: " + index + ", " + c.entry + "}"); len(filtered.Made) > 0 {
		r.served(filtered) // checks the rules of opm
	}
}

func stable(entries string) string { return operatorPackage("a", "stable: "+entries) }

func packageA(fields string) string { return "packages: [{name: a, " + fields + "}]" }

func TestOperatorsWithoutARange(t *testing.T) {
	two := operatorPackage("a", "stable: 1.0.0 1.1.0<1.0.0", "fast: 2.0.0", "-: 0.1.0") +
		operatorPackage("b", "stable: 3.0.0")
	for _, c := range []operatorRow{
		{"no packages means all packages", two, "", "1.1.0 2.0.0 b/3.0.0", ""},
		{"no channels means all channels", two, packageA(""), "1.1.0 2.0.0", ""},
		{"defaultChannel selects nothing", two, packageA("defaultChannel: fast"), "1.1.0 2.0.0", ""},
		{"only named channels", "", packageA("channels: [{name: stable}]"), "1.2.0", ""},
		{"the head need not be the newest", stable("2.0.0 1.0.0<2.0.0"), "", "1.0.0", ""},
		{"a skipped entry is no head", stable("2.0.0 1.0.0~2.0.0"), "", "1.0.0", ""},
		{"two heads", stable("1.0.0 2.0.0"), "", "", "package a: channel stable: it has several heads, 1.0.0, 2.0.0"},
		{"no head", stable("1.0.0<2.0.0 2.0.0<1.0.0"), "", "", "no head"},
		{"no entries", stable(""), "", "", "no head"},
		{"a cycle below the head", stable("1.0.0<2.0.0 2.0.0<1.0.0 3.0.0<2.0.0"), "", "", "in a cycle"},
		{"full takes every entry", two, "full: true, " + packageA(""), "1.0.0 1.1.0 2.0.0", ""},
		{"full keeps to channels", two, "full: true, " + packageA("channels: [{name: stable}]"), "1.0.0 1.1.0", ""},
		{"full needs no head", stable("1.0.0 2.0.0"), "full: true, " + packageA(""), "1.0.0 2.0.0", ""},
		{"full alone takes bundles of no channel", two, "full: true", "0.1.0 1.0.0 1.1.0 2.0.0 b/3.0.0", ""},
		{"full beside a range", "", "full: true, " + packageA("minVersion: 1.0.0"), "", "remove either full"},
		{
			"full beside the range of a channel", "",
			"full: true, " + packageA("channels: [{name: stable, maxVersion: 1.1.0}]"), "", "remove either full",
		},
		{"an unknown package", "", "packages: [{name: x}]", "", "oc-mirror ignores"},
		{"an unknown channel", "", packageA("channels: [{name: stable}, {name: x}]"), "", "oc-mirror ignores"},
		{"nothing at all", operatorPackage("a"), "", "", "selects no operator"},
	} {
		c.run(t)
	}
}

func TestOperatorsInARange(t *testing.T) {
	between := func(from, to string) string { return packageA("minVersion: '" + from + "', maxVersion: '" + to + "'") }
	skips, suffix := stable("1.0.0 1.1.0 1.2.0 2.0.0<1.0.0~1.1.0~1.2.0 3.0.0<2.0.0"), stable("1.0.0 1.1.0-7<1.0.0")
	builds := stable("1.0.0+1 1.0.0+2<1.0.0+1")
	for _, c := range []operatorRow{
		{"a range holds for all channels", "", between("1.1.5", ""), "1.1.5 1.2.0 2.0.0", ""},
		{"the new head is the lowest that will do", "", between("", "1.1.0"), "1.0.0 1.1.0", ""},
		{"a head above the range reaches skipped versions", skips, between("1.1.0", "1.2.0"), "1.1.0 1.2.0 2.0.0", ""},
		{"skipped versions out of range go", skips, between("1.2.0", "2.0.0"), "1.2.0 2.0.0", ""},
		{
			"a skip of a version on the chain does not raise the head", stable("1.0.0 1.1.0<1.0.0 2.0.0<1.1.0~1.0.0"),
			between("", "1.1.0"), "1.0.0 1.1.0", "",
		},
		{
			"the chain keeps entries out of range", stable("1.0.0 5.0.0<1.0.0 1.1.0<5.0.0"),
			between("1.0.0", "1.1.0"), "1.0.0 1.1.0 5.0.0", "",
		},
		{
			"a version behind a skipped one is not reached", stable("1.0.0 1.1.0<1.0.0 1.2.0~1.1.0"),
			between("1.0.0", ""), "1.1.0 1.2.0", "channel stable: 1.0.0: as in oc-mirror",
		},
		{
			"the chain may end in another channel", operatorPackage("a", "stable: 2.0.0<1.1.0", "old: 1.0.0 1.1.0<1.0.0"),
			packageA("channels: [{name: stable, minVersion: 1.0.0}]"), "1.1.0 2.0.0", "",
		},
		{"the chain may end in a removed bundle", stable("2.0.0<1.0.0"), between("1.0.0", ""), "2.0.0", ""},
		{"a range needs one head", stable("1.0.0 2.0.0"), between("1.0.0", ""), "", "several heads"},
		{"a short maximum has its patches", "", between("v1.1.0", "1.1"), "1.1.0 1.1.5", ""},
		{"a suffix is out of range", suffix, between("1.0.0", ""), "1.0.0", "1.1.0-7: as in oc-mirror"},
		{"unless a bound has a suffix", suffix, between("1.0.0-0", "2.0.0"), "1.0.0 1.1.0-7", ""},
		{"equal bounds take one version", skips, between("1.1.0", "1.1.0"), "1.1.0", ""},
		{"equal bounds need no head", stable("1.0.0 2.0.0"), between("1.0.0", "1.0.0"), "1.0.0", ""},
		{"equal bounds look in all channels", "", between("2.0.0", "2.0.0"), "2.0.0", ""},
		{
			"also in channels that are not named", "",
			packageA("channels: [{name: stable, minVersion: 2.0.0, maxVersion: 2.0.0}]"), "2.0.0", "does not list 2.0.0",
		},
		{"equal bounds take all builds", builds, between("1.0.0", "1.0.0"), "1.0.0+1 1.0.0+2", ""},
		{"or the named build", builds, between("1.0.0+2", "1.0.0+2"), "1.0.0+2", ""},
		{"an unknown version", "", between("1.0.1", "1.0.1"), "", "no version 1.0.1: its bundles are 1.0.0, 1.1.0"},
		{"a bound is a version", "", between("latest", ""), "", `"latest" is not a version`},
		{"a number would lose its zero", "", packageA("maxVersion: 1.10"), "", "maxVersion"},
		{"a bound is no expression", "", between("", "1.0.0 || 2"), "", "is not a version"},
		{
			"the range of a package holds for named channels", "",
			packageA("minVersion: 1.1.5, channels: [{name: stable}]"), "1.1.5 1.2.0", "",
		},
		{
			"each channel has its own range", "",
			packageA("channels: [{name: stable, maxVersion: 1.0.0}, {name: fast}]"), "1.0.0 2.0.0", "",
		},
		{
			"two ranges", "", packageA("minVersion: 1.0.0, channels: [{name: stable, maxVersion: 1.1.0}]"),
			"", "both have a range",
		},
	} {
		c.run(t)
	}
}

func TestDefaultChannelsOfOperators(t *testing.T) {
	for _, c := range []operatorRow{
		{"the default must be selected", "", packageA("channels: [{name: fast}]"), "", "defaultChannel to one of fast"},
		{
			"or defaultChannel names another", "", packageA("defaultChannel: fast, channels: [{name: fast}]"),
			"2.0.0", "",
		},
		{
			"which must be selected", "", packageA("defaultChannel: fast, channels: [{name: stable}]"),
			"", "default channel fast is not among",
		},
		{"and must exist", "", packageA("defaultChannel: x"), "", "default channel x is not among"},
		{"only named packages are checked", operatorPackage("a", "fast: 1.0.0"), "", "1.0.0", ""},
		{"an empty channel goes", "", packageA("maxVersion: 1.0.0"), "1.0.0", "channel fast has no version"},
		{
			"an empty default channel", "", packageA("minVersion: 2.0.0"),
			"", "default channel stable has no version from 2.0.0 to the last",
		},
		{"the old default may be empty", "", packageA("defaultChannel: fast, minVersion: 2.0.0"), "2.0.0", ""},
		{"the new default may not", "", packageA("defaultChannel: fast, maxVersion: 1.0.0"), "", "oc-mirror checks only"},
		{"a suffix may be the cause", stable("1.1.0-7"), packageA("minVersion: 1.0.0"), "", "only if a bound has one"},
	} {
		c.run(t)
	}
}

func TestNotesAboutCatalogs(t *testing.T) {
	lost := stable("1.0.0") + `{"schema":"olm.channel","package":"a","name":"fast","entries":[{"name":"x"}]}`
	for _, c := range []operatorRow{
		{"no template", "", "targetCatalogSourceTemplate: t.yaml", "1.2.0 2.0.0", "edit the CatalogSource"},
		{"an entry without a bundle", lost, "", "1.0.0", "lists x, but the catalog has no such bundle"},
	} {
		c.run(t)
	}
	whole := kind + "  operators: [{catalog: " + index + ", full: true}]"
	w := world()
	w[index]["configs/.indexignore"] = "README.md"
	if s, err := imagesOf(t, whole, w); err != nil || len(s.Notes) > 0 {
		t.Errorf("a whole catalog: %+v, %v", s, err)
	}
	w[index]["configs/a/catalog"] = stable("1.0.0")
	if s, err := imagesOf(t, whole, w); err != nil || !strings.Contains(fmt.Sprint(s.Notes), "configs/a/catalog") {
		t.Errorf("a file without an extension: %+v, %v", s, err)
	}
}
