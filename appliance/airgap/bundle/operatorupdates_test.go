package bundle_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/oci/olm"
)

const onlyA = "packages: [{name: a}]"

func aWith(fields string) string { return "packages: [{name: a, " + fields + "}]" }

// says fails the test unless text contains want. If want is empty, text must be empty.
func (g *gap) says(text, want string) {
	g.t.Helper()
	if !strings.Contains(text, want) || (text == "") != (want == "") {
		g.t.Errorf("got %q, want %q", text, want)
	}
}

func TestAnUpdatePathFindsItsCatalogUnderAnyName(t *testing.T) {
	const target = "targetCatalog: team/one, targetTag: now, "
	for _, c := range []struct{ prefix, first, next string }{
		{}, {prefix: "mirror"}, {first: target, next: target}, {next: target},
	} {
		g := newGap(t)
		g.prefix = c.prefix
		g.publish(channels{"stable": line("0.9.0", "1.0.0")})
		g.carry(c.first + aWith("minVersion: 0.9.0"))

		g.publish(channels{"stable": line("0.9.0", "1.0.0", "1.1.0-7", "1.2.0")})
		result := g.carry(c.next + onlyA)
		g.says(result.added, "stable: 1.0.0, 1.1.0-7, for")
		g.says(result.warnings, "")
		g.says(g.carry(c.next+onlyA).warnings, "minVersion: 1.0.0")
	}
}

func TestAMissingAddedImageIsOnlyAWarning(t *testing.T) {
	for _, part := range []string{"manifest", "layer"} {
		g := newGap(t)
		g.publish(channels{"stable": line("1.0.0")})
		g.carry(onlyA)

		g.publish(channels{"stable": line("1.0.0", "3.0.0", "1.1.0", "1.2.0")})
		lost := map[string]string{"manifest": "1.1.0", "layer": g.images["1.1.0"].blobs[0].Digest.String()}[part]
		g.vendor.answer(func(w http.ResponseWriter, r *http.Request) bool {
			if !strings.HasSuffix(r.URL.Path, lost) {
				return false
			}
			http.NotFound(w, r)
			return true
		})
		result := g.carry(onlyA)
		g.says(result.lacking, "")
		g.says(result.warnings, "package a: 1.1.0")
		if part == "manifest" {
			g.says(result.warnings, "are available, create a bundle with minVersion: 1.0.0")
			g.says(fmt.Sprint(g.needs(onlyA).Remarks), "still runs a 1.0.0")
		}
		g.says(fmt.Sprint(olm.Heads(g.loaded()["stable"])), "[1.2.0]")
	}
}

func TestAPathWithoutItsHeadStartsAtTheInstalledVersion(t *testing.T) {
	g := newGap(t)
	g.publish(channels{"stable": line("1.0.0")})
	g.carry(onlyA)
	g.says(fmt.Sprint(g.needs(aWith("maxVersion: 1.4.0")).Remarks), "not checked")

	g.images["1.2.0"], g.images["1.4.0"] = image{}, image{}
	g.publish(channels{"stable": line("1.0.0", "1.1.0", "1.2.0", "1.3.0", "1.4.0")})
	g.says(g.carry(onlyA).lacking, "1.4.0 cannot be installed")
	g.says(fmt.Sprint(follow(g.loaded()["stable"], "1.0.0")), "[1.0.0 1.1.0]")
}

func TestAVersionAboveMaxVersionIsReported(t *testing.T) {
	g := newGap(t)
	g.publish(channels{"stable": {{Name: "1.4.0"}, {Name: "1.4.1"}, {Name: "1.4.7", Skips: []string{"1.4.0", "1.4.1"}}}})
	exceeded := g.carry(aWith("maxVersion: 1.4.2")).exceeded
	g.says(exceeded, "1.4.7 despite maxVersion 1.4.2")
	g.says(exceeded, "minVersion and maxVersion to 1.4.1")
	g.says(g.carry(aWith("minVersion: 1.4.1, maxVersion: 1.4.1")).exceeded, "")
	g.says(g.carry(aWith("maxVersion: '1.4'")).exceeded, "")
}

func TestALostChannelIsReported(t *testing.T) {
	for _, tag := range []string{"v4.20", "v4.21"} {
		g := newGap(t)
		g.publish(channels{"stable": line("2.0.0"), "old": line("1.0.0")})
		g.carry(onlyA)

		g.tag = tag
		g.publish(channels{"stable": line("1.0.0", "1.5.0", "2.0.0"), "unrelated": line("3.0.0")})
		result := g.carry(onlyA)
		g.says(result.warnings, "set spec.channel to stable")
		g.says(fmt.Sprint(result.dropped), "[{a old [stable]}]")
	}
}

func TestAFileIsCheckedAgainstTheVendorsCatalog(t *testing.T) {
	stable := func(bounds string) string { return aWith("channels: [{name: stable, " + bounds + "}]") }
	for _, c := range []struct{ loaded, checked, want string }{
		{aWith("minVersion: 1.1.5, maxVersion: 1.9.9"), aWith("minVersion: 1.1.5, maxVersion: 1.9.9"), ""},
		{aWith("minVersion: 1.2.0"), onlyA, ""},
		{aWith("minVersion: 1.0.0"), aWith("minVersion: 1.0.0"), "stable lacks 1.0.0, 1.1.0"},
		{onlyA, aWith("minVersion: 1.2.0"), "stable lacks 1.2.0"},
		{stable("minVersion: 1.2.0, maxVersion: 1.2.5"), stable(""), "stable lacks 1.3.0"},
		{stable("minVersion: 1.2.0, maxVersion: 1.3.0"), stable("minVersion: 1.2.0, maxVersion: 1.4.0"), "below 1.4.0"},
		{
			stable("minVersion: 1.2.0, maxVersion: 1.9.0}, {name: fast, maxVersion: 2.9.0"),
			stable("minVersion: 1.2.0, maxVersion: 1.5.0"), "",
		},
		{stable(""), onlyA, "fast lacks 2.0.0"},
		{onlyA, "full: true, " + onlyA, "stable lacks 1.0.0"},
		{onlyA, "", "1 of the vendor's packages"},
		{"", "", ""},
	} {
		g := newGap(t)
		g.images["1.1.0"] = image{} // the vendor has lost it
		g.publish(channels{"stable": line("1.0.0", "1.1.0", "1.2.0", "1.3.0"), "fast": line("2.0.0")})
		g.carry(c.loaded)

		n := g.needs(c.checked)
		g.says(strings.Trim(fmt.Sprint(n.Missing), "[]"), c.want)
		g.says(strings.Join(n.Remarks, "\n"), "")
	}
}

func TestACatalogWithoutARecordIsNotChecked(t *testing.T) {
	g := newGap(t)
	g.far.put("r.test/index", g.tag, catalogOf(t, 5, "a"))
	n := g.needs(aWith("minVersion: 1.0.0"))
	g.says(fmt.Sprint(n.Missing, n.Problems, n.Remarks), "[] [] [not checked")
}
