package resource_test

import (
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"
	"sigs.k8s.io/yaml"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta/metatest"
)

// storedAs returns an object as it is stored, without any check.
func storedAs(t *testing.T, kind, spec string) (resource.Kind, []byte) {
	t.Helper()
	k, _ := resource.KindOf(kind)
	doc, err := yaml.YAMLToJSON([]byte(
		"apiVersion: " + k.APIVersion() + "\nkind: " + kind + "\nmetadata: {name: cluster}\nspec: " + spec))
	if err != nil {
		t.Fatal(err)
	}
	return k, doc
}

// warningsOf returns what a stored object says about its rules in a registry that has only the repository app.
func warningsOf(t *testing.T, k resource.Kind, doc []byte) string {
	t.Helper()
	store := metatest.Open(t)
	if err := store.LinkBlob(t.Context(), "app", digest.FromString("x"), 1, ""); err != nil {
		t.Fatal(err)
	}
	doc, err := resource.WithMistakes(k, doc, func(p string) error { return resource.CheckBareName(store.DB, p) })
	if err == nil && k.Name == resource.ImageKind {
		doc, err = resource.ImageWithStatus(doc, resource.ImageFacts{Trust: "another warning"})
	}
	if err != nil {
		t.Fatal(err)
	}
	lines, err := resource.Warnings(doc)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Join(lines, "\n")
}

func TestARuleThatCanMatchNothingIsRefusedOrNamed(t *testing.T) {
	for _, c := range []struct{ kind, spec, field string }{
		{resource.RetentionKind, `{rules: [{repositories: ["*"], tags: [“v*”]}]}`, "rules[0]: tags[0]"},
		{resource.RetentionKind, `{rules: [{repositories: ["*"], tagRegex: "/v.*/"}]}`, "rules[0]: tagRegex"},
		{resource.RetentionKind, `{rules: [{repositories: [team/]}]}`, "rules[0].repositories[0]"},
		{resource.UpstreamKind, `{registry: up.test, mirror: [{repository: a, tags: ["^v.*"]}]}`, "mirror[0]: tags[0]"},
		{resource.UpstreamKind, `{registry: lab}`, "spec.registry"},
		{resource.WebhookKind, `{url: "https://ci.test", repositories: [team/.*]}`, "spec.repositories[0]"},
		{resource.WebhookKind, `{url: "https://ci.test", format: Distribution, events: [Degraded]}`, "spec.events"},
		{resource.ImageKind, `{registrySources: {blockedRegistries: [up.test/*]}}`, "blockedRegistries[0]"},
		{resource.ImageKind, `{registrySources: {allowedRegistries: [up.test/]}}`, "allowedRegistries[0]"},
		{resource.ImageKind, `{registrySources: {insecureRegistries: ["*.test:5000"]}}`, "insecureRegistries[0]"},
		{resource.ImageKind, `{allowedRegistriesForImport: [{domainName: "a.test,b.test"}]}`, "ForImport[0]"},
		{resource.DigestMirrorKind, `{imageDigestMirrors: [{source: up.test/*, mirrors: [a.test]}]}`, "[0].source"},
		{resource.TagMirrorKind, `{imageTagMirrors: [{source: up.test, mirrors: [a.test/]}]}`, "[0].mirrors[0]"},
	} {
		k, doc := storedAs(t, c.kind, c.spec)
		d, err := resource.Decode(doc)
		if err != nil && k.Group != "skerry.dev" {
			t.Errorf("%s cannot come from a cluster: %v", c.spec, err)
		}
		if err == nil {
			err = d.Mistakes()
		}
		if err == nil || !strings.Contains(err.Error(), c.field) {
			t.Errorf("%s: %v, want an error about %s", c.spec, err, c.field)
		}
		if got := warningsOf(t, k, doc); !strings.Contains(got, c.field) {
			t.Errorf("stored, %s says %q", c.spec, got)
		}
		if rules, err := resource.ReadRetention(doc); c.kind == resource.RetentionKind && (err == nil || rules != nil) {
			t.Errorf("stored, %s has %d rules: %v", c.spec, len(rules), err)
		}
	}
}

func TestANamespaceInThePlaceOfARepositoryIsNamed(t *testing.T) {
	k, doc := storedAs(t, resource.RetentionKind, `{rules: [{repositories: [app, team, "web*", other/app]}]}`)
	if got := warningsOf(t, k, doc); !strings.Contains(got, "'team/*'") || strings.Contains(got, "\n") {
		t.Errorf("the policy says %q, want one line about team/*", got)
	}
}

func TestTheExpressionsOfAnObjectAreLimitedTogether(t *testing.T) {
	const filter = `tagRegex: "v([a-z]{1000})?"`
	_, policy := storedAs(t, resource.RetentionKind,
		"{rules: ["+strings.Repeat("{repositories: [a], "+filter+"},", 60)+"]}")
	k, upstream := storedAs(t, resource.UpstreamKind,
		"{registry: up.test, mirror: ["+strings.Repeat("{repository: a, "+filter+"},", 60)+"]}")
	for _, doc := range [][]byte{policy, upstream} {
		if _, err := resource.Decode(doc); err == nil || !strings.Contains(err.Error(), "together are over the limit") {
			t.Errorf("%.60s…: %.200v", doc, err)
		}
	}
	u, err := resource.ReadUpstream(upstream)
	if err != nil || len(u.Mirror) != 60 || !u.Mirror[0].Tags("v") || u.Mirror[59].Tags("v") {
		t.Errorf("a stored upstream must work up to the limit: %v", err)
	}
	if got := warningsOf(t, k, upstream); !strings.Contains(got, "mirror[59]: tagRegex") {
		t.Errorf("the stored upstream says %.200q", got)
	}
}
