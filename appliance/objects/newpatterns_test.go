package objects_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// wantRejection applies an object. With an empty want, the object must be accepted.
func (n *node) wantRejection(kind, name, spec, want string) {
	n.t.Helper()
	_, err := n.Operator().ApplyObject(n.t.Context(), api.ApplyRequest{Document: object(kind, name, spec)}, "")
	rejected := errors.Is(err, api.ErrInvalid) && strings.Contains(err.Error(), want)
	if want == "" && err != nil || want != "" && !rejected {
		n.t.Errorf("%s %s: %v, want %q", name, spec, err, want)
	}
}

func TestANewPatternInTheWrongSyntaxIsRejected(t *testing.T) {
	n := newNode(t)
	n.putTags("team/app", "v1.0", "v20.0", "latest")
	n.putTags("shop/app", "build-1")

	for filter, want := range map[string]string{
		`"tags": ["v.*"]`:           `spec.rules[0].tags[0]: "v.*" is a pattern, and not a regular expression`,
		`"tags": ["latest", "v.*"]`: `so it misses team/app:v1.0; write "v*"`,
		`"tags": ["v2.*"]`:          `or if the dot is meant, "v2.?*"`,
		`"tagRegex": "v*"`:          `so it misses team/app:v1.0; write "v.*"`,
		`"tagRegex": "r*|v2*"`:      `write "r.*|v2.*"`,
		`"tags": ["[!v]*"]`:         `write "[^v]*"`,

		`"tags": ["v1.*"]`:      "",
		`"tags": ["v2[.]*"]`:    "",
		`"tags": ["v2.?*"]`:     "",
		`"tags": ["build.*"]`:   "", // only another namespace has such a tag
		`"tags": ["*.*.*"]`:     "",
		`"tags": ["w.*"]`:       "",
		`"tagRegex": "v.*"`:     "",
		`"tagRegex": "lates*t"`: "",
	} {
		for _, name := range []string{"p", "team/p"} {
			n.wantRejection(resource.RetentionKind, name, `{"rules": [{"repositories": ["team/*"], `+filter+`}]}`, want)
		}
	}

	for tags, valid := range map[string]bool{"v.*": false, "v2.*": false, "v2.?*": true, "v1.*": true, "w.*": true} {
		change := api.TagRulesChange{Rules: []meta.TagRule{{Repositories: "team/*", Tags: tags}}}
		if _, err := n.SetTagRules(t.Context(), change, "", nil); errors.Is(err, api.ErrInvalid) == valid {
			t.Errorf("protecting %s: %v", tags, err)
		}
	}
}

func TestAStoredPatternDoesNotBlockOtherChanges(t *testing.T) {
	n := newNode(t)
	n.putTags("team/app", "v1.0")

	for kind, spec := range map[string]string{
		resource.RetentionKind: `{"suspend": %t, "rules": [{"repositories": ["team/*"], "tags": ["v.*", %q]}]}`,
		resource.RolloutKind:   `{"paused": %t, "images": [{"repository": "team/app", "tags": [%q]}]}`,
		resource.UpstreamKind:  `{"registry": "up.test", "offline": %t, "mirror": [{"repository": "a", "tags": [%q]}]}`,
	} {
		n.store(kind, "p", fmt.Sprintf(spec, false, "[!v]*"))
		n.wantRejection(kind, "p", fmt.Sprintf(spec, true, "[!v]*"), "")
		n.wantRejection(kind, "p", fmt.Sprintf(spec, true, "[!w]*"), `write "[^w]*"`)
	}
}

func TestAStoredNegationKeepsAllTagsOfItsRepositories(t *testing.T) {
	n := newNode(t)
	const keep = `"keep": {"mostRecentlyPushedCount": 1}`
	n.store(resource.RetentionKind, "a", `{"rules": [{"repositories": ["*"], "tags": ["pr-*"], `+keep+`}]}`)
	n.store(resource.RetentionKind, "b", `{"rules": [{"repositories": ["team/*"], "tags": ["[!v]*"], `+keep+`}]}`)
	rules, err := n.RetentionRules()
	n.must(err)

	for image, kept := range map[string]bool{"team/app:v1": true, "team/app:pr-1": true, "shop/app:pr-1": false} {
		repo, tag, _ := strings.Cut(image, ":")
		matches := func(r resource.RetentionRule) bool { return r.Repo(meta.RepoName(repo)) && r.Tag(tag) }
		if at := slices.IndexFunc(rules, matches); rules[at].KeepsAll() != kept {
			t.Errorf("%s gets the rule %+v", image, rules[at])
		}
	}

	if all := n.RuleProblems(); len(all) != 1 || all[0].Reason != problem.RuleNegationInvalid {
		t.Errorf("the problems are %+v", all)
	}
}
