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
		{
			"retentionpolicy", "rules: [{repositories: [a], tagRegex: '', keep: {pushedWithin: 1d, pulledWithin: ~}}]",
			"rules[0].keep.pulledWithin rules[0].tagRegex",
		},
		{"webhook", "url: 'https://a.test', events: ~, repositories: []", "events repositories"},
		{"scanner", "database: 'a/b:2', repositories: ~", "repositories"},
		{"ldapidentityprovider", "url: 'ldaps://a.test', groupsQuery: {filter: ~}", "groupsQuery.filter"},
		{"resourcequota", "namespace: a, hard: {}", "hard"},
		{"image.config", "registrySources: {}", ""},
		{"image.config", "registrySources: {allowedRegistries: ~}", "registrySources.allowedRegistries"},
		{"config.imageregistry", "requests: {read: {}, write: {maxRunning: ~}}", "requests.write.maxRunning"},
		{"imagepruner", "keepTagRevisions: ~", "keepTagRevisions"},
	} {
		k, err := resource.FindKind(c.kind)
		if err != nil {
			t.Fatal(err)
		}
		d, err := resource.Decode([]byte("apiVersion: " + k.APIVersion() + "\nkind: " + k.Name +
			"\nmetadata: {name: cluster}\nspec: {" + c.spec + "}"))
		var paths []string
		for _, note := range d.EmptyLimits() {
			path, _, _ := strings.Cut(note, " is empty, so ")
			paths = append(paths, strings.TrimPrefix(path, "spec."))
		}
		if err != nil || strings.Join(paths, " ") != c.want {
			t.Errorf("%s with %s: %q, %v; want %s", c.kind, c.spec, paths, err, c.want)
		}
	}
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
