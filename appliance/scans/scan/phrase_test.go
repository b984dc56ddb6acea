package scan_test

import (
	"testing"

	"skerry.dev/skerry/appliance/scans/scan"
)

func TestAPhraseMatchesANameAsPeopleWriteIt(t *testing.T) {
	const log4j = "org.apache.logging.log4j:log4j-core"
	for _, c := range []struct {
		name, version string
		finds, misses []string
	}{
		{log4j, "2.13.0", []string{
			"log4j", "Apache Log4j2", "log4j-core 2.14", "log4j-core@2.14.1", "log4j-core:2.14.1", "log4j*", `"log4j"`,
			"log4j-core-2.14.1.jar", "/app/lib/LOG4J-CORE.JAR", "log4j-core < 2.15.0", "log4j 2.x", "log4j\u2011core",
			log4j + ":2.0-beta9", "pkg:maven/org.apache.logging.log4j/log4j-core@2.14.1?type=jar",
		}, []string{"log4j1", "log4j-api", "apache tomcat", "log4j-api-2.13.0.jar", "2.13.0", "**", "e2", "lib/log4j"}},
		{"@babel/core", "7.1.0", []string{"@babel/core@7", "pkg:npm/%40babel/core@7.1.0"}, []string{"@vue/core"}},
		{"PyYAML", "5.0", []string{"pyyaml==5.3.1", "PyYAML-5.3.1-py3-none-any.whl"}, nil},
		{"golang.org/x/net", "v0.1.0", []string{"golang.org/x/net@v0.17.0", "x/net v0.17.0"}, []string{"x/text"}},
		{"curve448", "", []string{"curve448", "curve2"}, []string{"curve25519"}},
		{"openssl", "1:3.0.7-1", []string{"openssl3", "openssl_3.0.7"}, []string{"openssl1"}},
		{"log4j-core.jar", "", []string{"log4j2"}, nil},
		{"lib-1.2.jar", "", []string{"1.2"}, nil},
		{"sha256-simd", "1.0", nil, []string{"sha256:12ab"}},
	} {
		for want, texts := range map[bool][]string{true: c.finds, false: c.misses} {
			for _, text := range texts {
				if scan.ParsePhrase(text).Matches(c.name, c.version) != want {
					t.Errorf("%q matches %s %s: want %t", text, c.name, c.version, want)
				}
			}
		}
	}
}

func TestACVEIsFoundInACopiedText(t *testing.T) {
	const id = "CVE-2021-44228"
	for text, want := range map[string]string{
		"CVE\u20112021\u201144228": id, "2021-44228": id, "cve 2021 44228": id, "Log4Shell (CVE-2021-44228)": id,
		"https://advisories.example/CVE-2021-44228/": id,

		"CVE-2021-44228 CVE-2021-45046": "", "SUSE-SU-2021-4111": "", "tzdata-2021-1000": "", "CVE-2021": "",
	} {
		if got := scan.CVEIn(text); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}
