package foreign_test

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/config/foreign"
)

func TestEachKeyGetsAdvice(t *testing.T) {
	for _, c := range []struct {
		text          string
		same, without []foreign.Row
	}{
		{
			"version: 0.1\nhttp: {addr: '[::]:5000', tls: {minimumtls: tls1.2}}\n" +
				"storage: {s3: {bucket: b, secretkey: hush}, redirect: {disable: false}}",
			[]foreign.Row{
				{"http.addr", "listen: '[::]:5000'"},
				{"storage.redirect.disable", "storage-disable-redirect: false"},
				{"storage.s3", "storage: s3"},
				{"storage.s3.bucket", "storage-bucket: b"},
				{"storage.s3.secretkey", "storage-key-file: FILE"},
			},
			[]foreign.Row{{"http.tls.minimumtls", "no match"}, {"version", "not needed"}},
		},
		{
			`{"storage": {"gc": false, "gcDelay": "2h"}, "http": {"address": "0.0.0.0", "port": 8080}, "scheduler": {"a": 1}}`,
			[]foreign.Row{{"http.port", "listen: 0.0.0.0:8080"}, {"storage.gcDelay", "grace: 2h"}},
			[]foreign.Row{{"scheduler", "no match"}, {"storage.gc", "garbage collection cannot be turned off"}},
		},
	} {
		r := foreign.Read([]byte(c.text))
		if r == nil || !slices.Equal(r.Same, c.same) || !slices.Equal(r.Without, c.without) {
			t.Errorf("%s:\n%v", c.text, r)
		}
	}
}

func TestAdviceFollowsTheValueAndItsEffect(t *testing.T) {
	for text, want := range map[string]string{
		"storage: {delete: {enabled: false}}":          "cannot delete",
		"storage: {delete: {enabled: true}}":           "may delete",
		"storage: {s3: {forcepathstyle: false}}":       "storage-virtual-hosted: true",
		"storage: {s3: {secure: false}}":               "http:// in",
		"http: {tls: {clientcas: [/ca.pem]}}":          "/ca.pem accepts client certificates, but does not require",
		"http: {port: 1, tls: {cacert: /ca.pem}}":      "does not require",
		"http: {port: 1, auth: {ldap: {port: 389}}}":   "skerry ldap create",
		"http: {}\nlog: {accesslog: {disabled: true}}": "turned off",
	} {
		if got := foreign.Read([]byte("version: 0.1\n" + text)).String(); !strings.Contains(got, want) {
			t.Errorf("%s: %q is missing in:\n%s", text, want, got)
		}
	}
}

func TestOurOwnFileGetsNone(t *testing.T) {
	for _, text := range []string{"", "storage: s3\nversion: 1", "storage: {bucket: b}", "a: [", "- a"} {
		if r := foreign.Read([]byte(text)); r != nil {
			t.Errorf("%q: %v", text, r)
		}
	}
}

func TestTheAdviceNamesSettingsThatExist(t *testing.T) {
	rules, err := os.ReadFile("rules.go")
	if err != nil {
		t.Fatal(err)
	}
	reference, err := os.ReadFile("../../doc/reference.md")
	if err != nil {
		t.Fatal(err)
	}
	named := regexp.MustCompile(`(?:"|and )([a-z][a-z-]+): `).FindAllStringSubmatch(string(rules), -1)
	for _, m := range named {
		if !strings.Contains(string(reference), "| `"+m[1]+"`") {
			t.Errorf("there is no setting %s", m[1])
		}
	}
	if len(named) == 0 {
		t.Error("the rules name no setting")
	}
}
