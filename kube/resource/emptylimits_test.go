package resource_test

import (
	"strings"
	"testing"

	"skerry.dev/skerry/kube/resource"
)

func TestEveryEmptyLimitGetsANote(t *testing.T) {
	const window = "from: '22:00', to: '06:00'"
	for _, c := range []struct{ kind, spec, want string }{
		{"rollout", "images: [{repository: a, newest: 2}], windows: [{" + window + ", days: [Mon]}]", ""},
		{"rollout", "images: [{repository: a, newest: 0}], windows: ~", "images[0].newest windows"},
		{"rollout", "images: [{repository: a}], windows: [{" + window + ", days: []}]", "windows[0].days"},
		{"rollout", "images: [{repository: a}], maxConcurrency: ~", "maxConcurrency"},
		{
			"upstream",
			"registry: a.test, mirror: [{repository: a}, {repository: b, tags: ~, semver: '', newest: ~, platforms: []}]",
			"mirror[1].newest mirror[1].platforms mirror[1].semver mirror[1].tags",
		},
		{
			"upstream", "registry: a.test, link: {bytesPerSecond: ~, monthlyBytes: ~, windows: []}",
			"link.bytesPerSecond link.monthlyBytes link.windows",
		},
		{"zone", "link: {}", "link"},
		{"site", "platforms: ~, link: {windows: [{" + window + ", days: ~}]}", "link.windows[0].days platforms"},
		{"retentionpolicy", "rules: [{repositories: [a], keep: ~}]", "rules[0].keep"},
		{"webhook", "url: 'https://a.test', events: ~", "events"},
		{"scanner", "database: 'a/b:2', repositories: ~", "repositories"},
		{"ldapidentityprovider", "url: 'ldaps://a.test', groupsQuery: {filter: ~}", "groupsQuery.filter"},
		{"resourcequota", "namespace: a, hard: {}", "hard"},
		{"image.config", "registrySources: {}", ""},
		{"image.config", "registrySources: {allowedRegistries: ~}", "registrySources.allowedRegistries"},
		{"config.imageregistry", "requests: {read: {}, write: {maxRunning: ~}}", "requests.write.maxRunning"},
		{"imagepruner", "keepTagRevisions: ~", "keepTagRevisions"},
	} {
		var paths []string
		for _, note := range decodeSpec(t, c.kind, c.spec).EmptyLimits() {
			path, _, _ := strings.Cut(note, " is empty, so ")
			paths = append(paths, strings.TrimPrefix(path, "spec."))
		}
		if strings.Join(paths, " ") != c.want {
			t.Errorf("%s with %s: %q; want %s", c.kind, c.spec, paths, c.want)
		}
	}
}

func TestAnEmptyLimitThatWouldDoHarmIsAMistake(t *testing.T) {
	const (
		app  = "images: [{repository: a}]"
		scan = "database: 'a/b:2', ignore: [{id: CVE-2026-1, reason: none, repositories: ['*'], expires: '2030-01-01', "
	)
	for _, c := range []struct{ kind, spec, want string }{
		{"rollout", app, ""},
		{"rollout", app + ", sites: {}", ""},
		{"rollout", app + ", sites: ~", "spec.sites"},
		{"rollout", app + ", sites: {matchLabels: ~}", "spec.sites.matchLabels"},
		{"rollout", app + ", sites: {matchExpressions: []}", "spec.sites.matchExpressions"},
		{"rollout", "images: [{repository: a, semver: ''}]", "spec.images[0].semver"},
		{"rollout", "images: [{repository: a, tags: []}]", "spec.images[0].tags"},
		{"retentionpolicy", "rules: [{repositories: [a], keep: {pushedWithin: 1d}}]", ""},
		{"retentionpolicy", "rules: [{repositories: [a], tagRegex: '', keep: {pushedWithin: 1d}}]", "[0].tagRegex"},
		{"retentionpolicy", "rules: [{repositories: [a], keep: {pushedWithin: 1d, pulledWithin: ~}}]", "pulledWithin"},
		{"webhook", "url: 'https://a.test', repositories: []", "spec.repositories"},
		{"scanner", scan + "package: ''}]", "spec.ignore[0].package"},
		{"ldapidentityprovider", "url: 'ldaps://a.test', domains: []", "spec.domains"},
	} {
		err := decodeSpec(t, c.kind, c.spec).Mistakes()
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want+": it is empty") {
			t.Errorf("%s with %s: %v; want a mistake in %q", c.kind, c.spec, err, c.want)
		}
	}
}

func decodeSpec(t *testing.T, kind, spec string) resource.Document {
	t.Helper()
	k, err := resource.FindKind(kind)
	if err != nil {
		t.Fatal(err)
	}

	d, err := resource.Decode([]byte("apiVersion: " + k.APIVersion() + "\nkind: " + k.Name +
		"\nmetadata: {name: cluster}\nspec: {" + spec + "}"))
	if err != nil {
		t.Fatalf("%s with %s: %v", kind, spec, err)
	}
	return d
}

func TestDefaultObjectsHaveNoEmptyLimits(t *testing.T) {
	for _, k := range resource.Kinds() {
		if !k.Single() {
			continue
		}
		doc, _ := k.Default(false)
		if d, err := resource.Decode(doc); err != nil || d.EmptyLimits() != nil {
			t.Errorf("%s: %q, %v", k.Name, d.EmptyLimits(), err)
		}
	}
}
