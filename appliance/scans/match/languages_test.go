package match_test

import (
	"fmt"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/scans/scantest"
)

func TestEachFormOfAGoVersionIsMatchedOrUnassessed(t *testing.T) {
	const id = "CVE-2099-0003"
	c := &table{t: t, job: newJob(t, scantest.Rated(id, 1), scantest.Row{
		"go::Go", "stdlib", id, `{"VulnerableVersions":["<1.24.9",">=1.25.0-0, <1.25.0-rc.2"],"PatchedVersions":["1.24.9"]}`,
	})}
	for want, toolchains := range map[string][]string{
		"Covered stdlib<1.24.9": {
			"go1.24.4", "go1.24.4 (Red Hat 1.24.4-1.el9_6)", "go1.24.4 (Red Hat 1.24.4-1.el9_6) X:strictfipsruntime",
			"go1.24.4 X:boringcrypto", "go1.24.4-X:nodwarf5", "go1.24.4-microsoft", "go1.24.4_fips", "go1.24.4\tshop",
			"go1.18.3b7", "go1.18b7", "go1.20", "go1.18 gccgo (GCC) 12.2.0", "go1.21beta1", "go1.25rc1 (Shop)",
		},
		"Covered": {"go1.24.9", "go1.24.9-microsoft", "go1.24.9 (Red Hat 1.24.4-1)", "go1.24.10+fips", "go1.25rc2"},
		"Covered stdlib?": {
			"devel go1.25-1a2b3c Tue Jan 7", "go1.26-devel_1a2b3c", "go1.26-20250101-RC00", "go1.24.x", "unknown", "go",
		},
	} {
		for _, toolchain := range toolchains {
			c.add(toolchain, want, files{scantest.GoProgramOf(t, "run", toolchain)})
		}
	}
	c.add("an SBOM", "Covered stdlib<1.24.9",
		files{text("a.cdx.json", `{"components":[{"purl":"pkg:golang/stdlib@go1.24.4%20(Red%20Hat)"}]}`)})
	c.check()
}

func TestThePackagesOfADotNetProgramAreMatched(t *testing.T) {
	const found, damaged = "Covered Newtonsoft.Json<13.0.1", "Incomplete DamagedPackageList"
	const library = `"libraries":{"Newtonsoft.Json/12.0.3":{"type":"package"}}}`
	with := func(assets string) string {
		return `{"runtimeTarget":{"name":"a"},"targets":{"a":{"Newtonsoft.Json/12.0.3":{"` + assets + `":{"a":{}}}}},` +
			library
	}
	listing := func(key, kind string) string { return `{"libraries":{"` + key + `":{"type":"` + kind + `"}}}` }
	c := newTable(t)
	for want, contents := range map[string][]string{
		found: {
			with("runtime"), with("runtimeTargets"), with("native"), "\ufeff{" + library,
			listing("runtimepack.Newtonsoft.Json/12.0.3", "runtimepack"), listing("Newtonsoft.Json/13.0.0.9", "Package"),
			listing("Newtonsoft.Json/13.0.1-beta1", "package"), listing("Newtonsoft.Json/12.0.3-RC.1+a1", "package") + "\r\n",
		},
		"Covered": {
			with("compile"), listing("Newtonsoft.Json/1.0.0", "project"), listing("Newtonsoft.Json/13.0.1.0", "package"),
			`{"libraries":{}}`,
		},
		"Covered a?": {listing("a", "package"), listing("a/1.*", "package")},
		damaged:      {"", "null", "{}", "[]", with("runtime")[:80], listing("/1", "package"), listing("a/1", "")},
	} {
		for _, content := range contents {
			c.add(content, want, debian, files{text("a.deps.json", content)})
		}
	}
	c.add("also in an SBOM", found, files{
		scantest.DotNet("Newtonsoft.Json/12.0.3"), text("a.cdx", "<bom><purl>pkg:nuget/newtonsoft.json@12.0.3</purl>"),
	})
	c.check()
}

func TestThePackagesOfComposerAreMatched(t *testing.T) {
	const name, found, gap = "guzzlehttp/psr7", "Covered guzzlehttp/psr7<1.8.4", "Incomplete NoReader"
	c := newTable(t)
	for want, versions := range map[string][]string{
		found: {"v1.8.2", "1.8.3.1", "1.8.4-RC1", "1.8.3-p1"}, "Covered": {"v1.8.4"},
		"Covered " + name + "?": {"dev-main", "1.x-dev", "9999999-dev", "1.8.x", ""},
	} {
		for _, version := range versions {
			c.add(version, want, debian, files{scantest.Composer(name, version)})
		}
	}
	c.add("a branch in an SBOM", "Covered "+name+"?", debian,
		files{text("a.cdx", "<bom><purl>pkg:composer/guzzlehttp/psr7@9999999-dev</purl>")})
	c.add("Composer 1, in another directory", gap, debian,
		files{text("srv/installed.json", `[{"name":"a/b","version":"1.0","version_normalized":"1.0.0.0"}]`)})
	clean := scantest.Composer(name, "2.0.0")
	c.add("Composer 1", found, files{text(clean.Name, ` [{"name":"guzzlehttp/psr7","version":"1.8.2"}]`)})
	c.add("no packages", "Covered", debian, files{text(clean.Name, "[]")})
	for _, content := range []string{"", "null", "{}", `[{"version":"1"}]`, clean.Content[:30]} {
		c.add(content, "Incomplete DamagedPackageList", debian, files{text(clean.Name, content)})
	}
	for dir, want := range map[string]string{
		"srv/": "Covered", "srv/vendor/a/b/": "Covered", "": gap, "srv/tools/": gap, "srv/vendor2/a/": gap,
	} {
		c.add("a lock file in /"+dir, want, files{text(dir+"composer.lock", "{}")}, files{clean})
	}
	c.add("removed", gap, files{text("srv/composer.lock", "{}"), clean}, files{text("srv/.wh.vendor", "")})
	c.add("also in an SBOM", found, files{
		scantest.Composer(name, "v1.8.2"), text("a.cdx", "<bom><purl>pkg:composer/guzzlehttp/psr7@1.8.2</purl>"),
	})
	c.check()
}

func TestALockFileIsNoGapIfItsPackagesWereRead(t *testing.T) {
	const listing, gap = `{"packages":[{"name":"a/b","version":"%s"}]}`, "Incomplete NoReader"
	same, other := fmt.Sprintf(listing, "1.0"), fmt.Sprintf(listing, "2.0")
	c := newTable(t)
	for _, vendor := range []string{"srv/", "srv/lib/third/", "opt/php/", ""} {
		installed := files{text(vendor+"composer/installed.json", same)}
		c.add("/"+vendor, "Covered", files{text("srv/composer.lock", same)}, installed)
		c.add("another version in /"+vendor, gap, files{text("srv/composer.lock", other)}, installed)
		c.add("a library in /"+vendor, "Covered", files{text(vendor+"a/b/tools/composer.lock", other)}, installed)
		c.add("no library in /"+vendor, gap, files{text(vendor+"a/c/composer.lock", other)}, installed)
	}
	c.check()
}

// Each list is ascending, and = joins equal versions. Each version is matched against each one as the fix.
func TestPreReleasesHaveTheOrderOfTheirPackageManager(t *testing.T) {
	for language, ascending := range map[string]string{
		"composer": "1.9 2.0.0-alpha 2.0.0-a2=2.0-ALPHA.2 2.0.0-beta.1 2.0.0-beta9=v2.0.0b9=2.0.0.beta09 2.0.0-beta10 " +
			"2.0.0-RC.1=2.0.0-rc1 2.0.0-RC1.1 2.0.0=2.0-stable 2.0.0-p9=2.0.0-PL.9 2.0.0-patch10 2.0.0.1",
		"nuget": "2.0.0-1 2.0.0-beta 2.0.0-beta.9 2.0.0-Beta.10 2.0.0-beta10 2.0.0-beta9 2.0.0-RC.1=2.0.0-rc.1 " +
			"2.0.0-rc.1.5 2.0.0=2.0.0.0 2.0.0.1",
	} {
		ranks := map[string]int{}
		rows := []scantest.Row{scantest.Rated("CVE-2099-4", 1)}
		nameOf := func(fix string) string { return fmt.Sprintf("p%x", fix) }
		for rank, equal := range strings.Fields(ascending) {
			for fix := range strings.SplitSeq(equal, "=") {
				ranks[fix] = rank
				ranges := `{"VulnerableVersions":[">=1.0, <` + fix + `"]}`
				rows = append(rows, scantest.Row{language + "::Test", nameOf(fix), "CVE-2099-4", ranges})
			}
		}
		c := &table{t: t, job: newJob(t, rows...)}
		for version := range ranks {
			for fix := range ranks {
				want, file := "Covered", scantest.Composer(nameOf(fix), version)
				if language == "nuget" {
					file = scantest.DotNet(nameOf(fix) + "/" + version)
				}
				if ranks[version] < ranks[fix] {
					want += " " + nameOf(fix) + "<" + fix
				}
				c.add(language+" "+version+" against "+fix, want, files{file})
			}
		}
		c.check()
	}
}
