package objects_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

func (n *node) putTags(repo meta.RepoName, tags ...meta.Tag) {
	n.t.Helper()
	n.must(n.Meta.PutManifest(n.t.Context(), meta.PutManifest{
		Repo: repo, Digest: digest.FromString("m"), MediaType: ocispec.MediaTypeImageManifest, Payload: []byte("m"),
		Tags: tags,
	}))
}

func (n *node) wantNote(kind, name, spec, want string) {
	n.t.Helper()
	got := n.apply(kind, name, spec).Warnings
	if len(got) != min(len(want), 1) || !strings.Contains(strings.Join(got, ""), want) {
		n.t.Errorf("%s has the notes %q, want %q", spec, got, want)
	}
}

func TestAChangedRuleThatMatchesNothingGetsANote(t *testing.T) {
	n := newNode(t)
	n.wantNote(resource.RetentionKind, "p", `{"rules": [{"repositories": ["none/*"]}]}`, "")
	n.putTags("team/app", "v1.0", "latest")
	n.putTags("nginx", "1")
	n.putTags("retired_11111111-2222-3333-4444-555555555555/shop/app", "v1")

	const noTag = "p, rule 1 matches no tag in team/* yet"
	for rule, want := range map[string]string{
		`"repositories": ["team/*"], "tags": ["v*"]`:                      "",
		`"repositories": ["team/app"]`:                                    "",
		`"repositories": ["shop/*"], "tags": ["v*"]`:                      "",
		`"repositories": ["team/*"], "tags": ["w.*"]`:                     noTag,
		`"repositories": ["team/*"], "tagRegex": "w*"`:                    noTag,
		`"repositories": ["team/*"], "tagRegex": "^v"`:                    noTag,
		`"repositories": ["team/*"], "tags": ["latest"], "semver": ">=1"`: noTag,
		`"repositories": ["team/*", "tema/*"]`:                            "no repository matches tema/* yet",
		`"repositories": ["team/*"], "tags": ["[^v]*", "[^l]*"]`:          "selects tags that",
		`"repositories": ["team"]`:                                        "name 'team/*'",
	} {
		n.wantNote(resource.RetentionKind, "p", `{"rules": [{`+rule+`}]}`, want)
	}

	const quota = `{"namespace": "%s", "hard": {"storage": "1Gi"}}`
	n.wantNote(resource.QuotaKind, "q", fmt.Sprintf(quota, "team"), "")
	n.wantNote(resource.QuotaKind, "q", fmt.Sprintf(quota, "nginx"), "")
	n.wantNote(resource.QuotaKind, "q", fmt.Sprintf(quota, "tema"), "no repository matches tema/* yet")
	n.wantNote(resource.QuotaKind, "q", fmt.Sprintf(quota, "tema"), "") // it is unchanged

	const scanner = `{"database": "a/db:2", "gate": {"repositories": ["tema/*"], "failOn": "critical"}}`
	if got := n.apply(resource.ScannerKind, "cluster", scanner).Warnings; !slices.Contains(got,
		"spec.gate: no repository matches tema/* yet") {
		t.Errorf("the gate has the notes %q", got)
	}
}

const (
	generalRule = `{"repositories": ["team/*"], "keep": {"mostRecentlyPushedCount": 2}}`
	specialRule = `{"repositories": ["team/a*"], "tags": ["v[0-9]*"]}`
)

func TestARuleThatNeverAppliesGetsANote(t *testing.T) {
	const keepAll = `{"repositories": ["team/*"]}`
	type policy struct{ name, rules string }
	for _, c := range []struct {
		first, second policy
		want          string
	}{
		{policy{"a", keepAll}, policy{"b", specialRule}, "b, rule 1 never applies, because a, rule 1 comes first"},
		{policy{"b", generalRule}, policy{"a", generalRule}, "b, rule 1 never applies, because a, rule 1 comes first"},
		{policy{"a", keepAll}, policy{"a", keepAll + "," + specialRule}, "a, rule 2 never applies, because a, rule 1"},
		{policy{"a", specialRule}, policy{"b", generalRule}, ""},
		{policy{"b", generalRule}, policy{"a", specialRule}, ""},
		{policy{"a", generalRule}, policy{"a", specialRule + "," + generalRule}, ""},
	} {
		n := newNode(t)
		n.apply(resource.RetentionKind, c.first.name, `{"rules": [`+c.first.rules+`]}`)
		n.wantNote(resource.RetentionKind, c.second.name, `{"rules": [`+c.second.rules+`]}`, c.want)
	}
}

func TestARuleMustNotDeleteTheTagsOfALaterRule(t *testing.T) {
	type policy struct{ name, rules string }
	for _, c := range []struct {
		first, second policy
		want          string
	}{
		{policy{"a", generalRule}, policy{"b", specialRule}, "b, rule 1 never applies, because a, rule 1 comes first"},
		{policy{"b", specialRule}, policy{"a", generalRule}, "b, rule 1 never applies, because a, rule 1 comes first"},
		{policy{"a", generalRule}, policy{"a", generalRule + "," + specialRule}, "put the special rule first"},
	} {
		for _, owner := range []string{"", "team/"} {
			n := newNode(t)
			n.apply(resource.RetentionKind, owner+c.first.name, `{"rules": [`+c.first.rules+`]}`)
			rules, want := `"rules": [`+c.second.rules+`]`, strings.ReplaceAll(c.want, "because ", "because "+owner)
			n.wantRejection(resource.RetentionKind, owner+c.second.name, "{"+rules+"}", want)

			doc := object(resource.RetentionKind, owner+c.second.name, "{"+rules+"}")
			n.storePolicy(strings.TrimSuffix(owner, "/"), c.second.name, doc)
			n.wantNote(resource.RetentionKind, owner+c.second.name, `{"suspend": true, `+rules+"}", want)
		}
	}
}

func TestARuleMustNotLoseRepositoriesToAnotherPolicy(t *testing.T) {
	const (
		scratch  = `{"rules": [{"repositories": ["team/scratch/*"], "keep": {"mostRecentlyPushedCount": 2}}]}`
		releases = `{"rules": [{"repositories": ["team/*"], "tags": ["v*"]}]}`
		lost     = "b, rule 1 does not apply in team/scratch/*"
	)
	for _, c := range []struct{ first, firstSpec, second, secondSpec, want string }{
		{"a", scratch, "b", releases, lost},
		{"b", releases, "a", scratch, lost},
		{"team/a", scratch, "team/b", releases, lost},
		{"team/b", releases, "team/a", scratch, "put both rules into one policy"},
		{"a", scratch, "team/b", releases, ""},
		{"team/b", releases, "a", scratch, ""},
		{"team/b", scratch, "team/a", releases, ""},
	} {
		n := newNode(t)
		n.apply(resource.RetentionKind, c.first, c.firstSpec)
		n.wantRejection(resource.RetentionKind, c.second, c.secondSpec, c.want)
	}
}

func TestARuleMustNotLoseATagPatternToAnotherPolicy(t *testing.T) {
	for _, c := range []struct{ deleted, kept, want string }{
		{`"[^v]*"`, `"1.2.3", "release-*"`, "b, rule 1 never applies"},
		{`"[a-z]*"`, `"v*"`, "b, rule 1 never applies"},
		{`"?*"`, `"v*"`, "b, rule 1 never applies"},
		{`"[0-9]*"`, `"[12]-*"`, "b, rule 1 never applies"},
		{`"v*"`, `"v1-*", "1-*"`, "b, rule 1 does not apply to the tags v1-*"},
		{`"[^v]*"`, `"v*"`, ""},
		{`"[12]*"`, `"[0-9]*"`, ""},
		{`"v?"`, `"v*"`, ""},
		{`"pr-*"`, `"pr-*", "v*"`, ""},
	} {
		n := newNode(t)
		n.apply(resource.RetentionKind, "a",
			`{"rules": [{"repositories": ["team/*"], "tags": [`+c.deleted+`], "keep": {"mostRecentlyPushedCount": 2}}]}`)
		keeping := `{"rules": [{"repositories": ["team/*"], "tags": [` + c.kept + `]}]}`
		n.wantRejection(resource.RetentionKind, "b", keeping, c.want)
	}
}

func TestARuleThatLosesSomeRepositoriesGetsANote(t *testing.T) {
	const (
		prod     = `{"repositories": ["prod/*"], "keep": {"mostRecentlyPushedCount": 2}}`
		releases = `{"repositories": ["*"], "tags": ["v*"]}`
		caches   = `{"repositories": ["*/cache"], "keep": {"mostRecentlyPushedCount": 2}}`
		builds   = `{"repositories": ["*"], "tags": ["pr-*"], "keep": {"mostRecentlyPushedCount": 2}}`
		note     = "b, rule 1 does not apply in prod/*, because a, rule 1 comes first"
	)
	type policy struct{ name, rules string }
	for _, c := range []struct {
		first, second policy
		want          string
	}{
		{policy{"a", prod}, policy{"b", releases}, note},
		{policy{"b", releases}, policy{"a", prod}, note},
		{policy{"a", prod}, policy{"b", `{"repositories": ["prod/*", "dev/*"], "semver": ">=1"}`}, note},
		{policy{"a", prod}, policy{"b", `{"repositories": ["*/web"], "tagRegex": "v.*"}`}, note},
		{policy{"a", prod}, policy{"a", prod + "," + releases}, "a, rule 2 does not apply in prod/*, because a, rule 1"},

		{policy{"a", releases}, policy{"b", prod}, ""},
		{policy{"a", prod}, policy{"b", `{"repositories": ["*"], "tags": ["*"]}`}, ""},
		{policy{"a", prod}, policy{"b", `{"repositories": ["dev/*"], "tags": ["v*"]}`}, ""},
		{policy{"a", caches}, policy{"b", `{"repositories": ["*/web"], "tags": ["v*"]}`}, ""},
		{policy{"a", `{"repositories": ["prod/*"]}`}, policy{"b", builds}, ""},
		{policy{"b", releases}, policy{"a", `{"repositories": ["prod/*"]}`}, ""},
		{policy{"a", `{"repositories": ["prod/*"], "tags": ["v*"]},` + prod}, policy{"b", releases}, ""},
		{policy{"a", prod + "," + releases}, policy{"b", `{"repositories": ["dev/*"]}`}, ""},
	} {
		n := newNode(t)
		n.apply(resource.RetentionKind, c.first.name, `{"rules": [`+c.first.rules+`]}`)
		rules := `"rules": [` + c.second.rules + `]`
		if c.want == note { // only a stored policy can have this fault
			n.wantRejection(resource.RetentionKind, c.second.name, "{"+rules+"}", note)
			n.store(resource.RetentionKind, c.second.name, "{"+rules+"}")
		}
		n.wantNote(resource.RetentionKind, c.second.name, `{"suspend": true, `+rules+"}", c.want)
	}
}

func TestALimitBelowOneKibibyteGetsANote(t *testing.T) {
	for _, c := range []struct{ kind, name, spec string }{
		{resource.QuotaKind, "q", `{"namespace": "team", "hard": {"storage": "%s", "openshift.io/image-tags": "5"}}`},
		{resource.UpstreamKind, "quay.io", `{"registry": "quay.io", "link": {"monthlyBytes": "%s"}}`},
		{resource.ZoneKind, "ship", `{"link": {"monthlyBytes": "%s"}}`},
		{resource.SiteKind, "ship", `{"link": {"monthlyBytes": "%s"}}`},
	} {
		n := newNode(t)
		n.wantNote(c.kind, c.name, fmt.Sprintf(c.spec, "10"), "the limit is 10 B; for gibibytes, write 10Gi")
		n.wantNote(c.kind, c.name, fmt.Sprintf(c.spec, "10"), "") // it is unchanged
		n.wantNote(c.kind, c.name, fmt.Sprintf(c.spec, "1Ki"), "")
	}

	d, err := resource.Decode([]byte(`{"apiVersion": "v1", "kind": "LimitRange",
		"metadata": {"name": "l", "namespace": "team"},
		"spec": {"limits": [{"type": "openshift.io/Image", "max": {"storage": "2"}}]}}`))
	if err != nil {
		t.Fatal(err)
	}
	if got := d.TinyLimits(); len(got) != 1 {
		t.Errorf("the LimitRange has the notes %q", got)
	}
}

// The search reads pages below a prefix. The model compares the rule with every tag.
func TestTheSearchForATagAgreesWithAModel(t *testing.T) {
	random, n := rand.New(rand.NewPCG(1, 2)), newNode(t)
	word := func(letters string, length int) string {
		b := make([]byte, 1+random.IntN(length))
		for i := range b {
			b[i] = letters[random.IntN(len(letters))]
		}
		return string(b)
	}

	all := map[meta.RepoName][]meta.Tag{}
	for range 400 {
		repo, tag := meta.RepoName(word("ab", 2)+"/"+word("abc", 5)), meta.Tag(word("vw", 3))
		n.putTags(repo, tag)
		all[repo] = append(all[repo], tag)
	}

	outcomes := map[bool]int{}
	for range 2000 {
		rule := meta.TagRule{Repositories: word("ab*", 2) + "/" + word("abc*?", 5), Tags: word("vw*", 3)}
		protects := false
		for repo, tags := range all {
			protects = protects || slices.ContainsFunc(tags, func(t meta.Tag) bool { return rule.Protects(repo, t) })
		}

		outcomes[protects]++
		if notes := objects.UnmatchedTagRule(n.Meta.DB, rule); (notes == nil) != protects {
			t.Fatalf("%+v protects a tag: %t, but has the notes %q", rule, protects, notes)
		}
	}
	if min(outcomes[true], outcomes[false]) < 100 {
		t.Errorf("the outcomes are %v", outcomes)
	}
}
