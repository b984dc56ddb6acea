package harbor

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

func (m mock) export(t *testing.T, provider string) string {
	t.Helper()
	h, err := m.client().Read(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return string(Translate(h, Options{GroupProvider: provider, Now: time.Unix(1_800_000_000, 0)}).YAML)
}

// facts returns "KIND NAME" for each object, and "ACTION NAMESPACE SUBJECT" for each permission.
func facts(t *testing.T, output string) (objects, permissions []string) {
	t.Helper()
	actions := map[string]auth.Action{}
	for _, r := range auth.Roles() {
		actions[r.Name] = r.Actions
	}
	for text := range strings.SplitSeq(output, "\n---\n") {
		var o struct {
			Kind     string
			Metadata named
			Spec     struct {
				Role         string
				Subject      named
				Repositories []string
			}
		}
		if err := yaml.Unmarshal([]byte(text), &o); err != nil {
			t.Fatalf("%v in:\n%s", err, text)
		}
		objects = append(objects, o.Kind+" "+o.Metadata.Name)
		for name, action := range map[string]auth.Action{"pull": auth.Pull, "push": auth.Push, "delete": auth.Delete} {
			for _, namespace := range o.Spec.Repositories {
				if actions[o.Spec.Role]&action != 0 {
					permissions = append(permissions, name+" "+namespace+" "+o.Spec.Subject.Name)
				}
			}
		}
	}
	return objects, permissions
}

func TestHarborAllowedAllThatTheRolesAllow(t *testing.T) {
	allowed := decode[map[string][]string](t, testdata(t, "allowed.json")) // what the recorded Harbor allowed
	_, permissions := facts(t, recorded(t, "").export(t, ""))
	for _, p := range permissions {
		f := strings.Fields(strings.NewReplacer("/", "+", auth.GroupUnauthenticated, "anonymous").Replace(p))
		names := allowed[f[0]+" "+f[1]]
		if f[1] != "library" && !slices.Contains(names, f[2]) && !slices.Contains(names, "robot$"+f[2]) { // not recorded
			t.Errorf("Harbor denied: %s", p)
		}
	}
	if len(permissions) < 60 {
		t.Errorf("only %d permissions", len(permissions))
	}
}

func TestTheOutputIsStableAndHasNoSecrets(t *testing.T) {
	m := recorded(t, "")
	first := m.export(t, "")
	for _, body := range m.responses {
		if all, isList := body.([]any); isList {
			slices.Reverse(all)
		}
	}
	if m.export(t, "") != first || strings.Contains(first, "test-only") {
		t.Errorf("the output depends on the order, or has a secret:\n%s", first)
	}
	for _, want := range []string{"import harbor.example/legacy/pinned@sha256:e425", `"53687091200"`, "pulledWithin: 7d"} {
		if !strings.Contains(first, want) {
			t.Errorf("the output lacks %s", want)
		}
	}
}

// wantFacts checks the facts of an output. A fact that starts with ! must be absent.
func wantFacts(t *testing.T, output string, wants ...string) {
	t.Helper()
	all := slices.Concat(facts(t, output))
	for _, want := range wants {
		if fact, absent := strings.CutPrefix(want, "!"); slices.Contains(all, fact) == absent {
			t.Errorf("want %s", want)
		}
	}
}

func TestRetentionIsOnlyTranslatedIfItDeletesNoMore(t *testing.T) {
	const mutable = `"projects/10/immutabletagrules": []`
	wantFacts(t, recorded(t, "").export(t, ""), "RetentionPolicy cache", "!RetentionPolicy web", "!RetentionPolicy signed")
	wantFacts(t, recorded(t, mutable).export(t, ""), "RetentionPolicy signed")
	for old, changed := range map[string]string{
		`"0 0 0 * * *"`: `""`, `"or"`: `"and"`, `"**"`: `"*"`, `"matches"`: `"excludes"`, `Pull":7`: `Pull":20000000`,
		`"retain"`: `"other"`, `"doublestar"`: `"label"`,
	} {
		m := mock{responses: decode[map[string]any](t, strings.ReplaceAll(testdata(t, "responses.json"), old, changed))}
		wantFacts(t, m.export(t, ""), "Upstream cache", "!RetentionPolicy cache")
	}
}

func TestRobotsGetNoImpliedAccess(t *testing.T) {
	m := recorded(t, `"robots": [{"name": "robot$ended", "expires_at": 5}, {"name": "robot$r", "expires_at": -1,
	"permissions": [
		{"kind": "project", "namespace": "*", "access": [{"resource": "repository", "action": "push"}]},
		{"kind": "system", "namespace": "ml", "access": [{"resource": "repository", "action": "pull"}]},
		{"kind": "project", "namespace": "web", "access": [{"resource": "repository", "action": "pull"}]},
		{"kind": "project", "namespace": "shop", "access": [{"resource": "repository", "action": "pull"},
			{"resource": "*", "action": "push", "effect": "deny"}]}]}]`)
	wantFacts(t, m.export(t, ""), "push web r", "pull shop r", "!push shop r", "!pull ml r", "!Token ended",
		"Token shop/ci", "!Token shop/old", "Token robot$data+ci")
}

func TestRestrictedProjectsGetNoRoles(t *testing.T) {
	wantFacts(t, recorded(t, "").export(t, ""), "!pull cache cluster", "pull private-cache ann")
	m := recorded(t, `"registries": [{"id": 1, "url": "https://a.example"}, {"id": 2, "url": "https://b.example/part"},
		{"id": 3, "url": "https://hub.docker.com"}, {"id": 5, "url": "https://harbor.example"},
		{"id": 4, "url": "https://registry-1.docker.io:443", "credential": {"access_key": "x"}}],
	"projects": [{"name": "a", "metadata": {"prevent_vul": "1"}}, {"name": "*"}, {"name": "b_b", "registry_id": 1},
		{"name": "c", "registry_id": 1, "metadata": {"proxy_cache_filter_pattern": "x"}}, {"name": "d", "registry_id": 2},
		{"name": "e", "registry_id": 3}, {"name": "f", "registry_id": 4}, {"name": "g", "registry_id": 5}]`)
	_, got := facts(t, m.export(t, ""))
	if !slices.Equal(got, []string{"pull f builder", "pull f cluster"}) {
		t.Errorf("the permissions are %q", got)
	}
}

func TestAGateIsOnlyProposed(t *testing.T) {
	text := recorded(t, `"projects": [{"name": "a", "metadata": {"prevent_vul": "true", "severity": "High"}},
		{"name": "b", "metadata": {"prevent_vul": "true", "severity": "none", "enable_content_trust": "true"}},
		{"name": "c", "metadata": {"prevent_vul": "false", "severity": "high"}}]`).export(t, "")
	for part, want := range map[string]bool{
		`#   gate: {repositories: ["a/*"], failOn: high}`: true, `#   gate: {repositories: ["b/*"], failOn: low}`: true,
		`gate: {repositories: ["c/*"]`: false, "kind: Scanner": false,
	} {
		if strings.Contains(text, part) != want {
			t.Errorf("the export has %q: want %t\n%s", part, want, text)
		}
	}
	wantFacts(t, text, "!pull a cluster", "!pull b cluster", "pull c cluster")
}

func TestExternalUsersAndGroups(t *testing.T) {
	const changes = `"configurations": {"auth_mode": {"value": %q}},
		"usergroups": [{"id": 1, "group_name": "Devs", "ldap_group_dn": %q}],
		"projects/9/members": [{"entity_id": 1, "entity_type": "g", "role_id": 2}]`
	ldap := recorded(t, fmt.Sprintf(changes, ldapLogin, "cn=Devs,dc=a"))
	wantFacts(t, ldap.export(t, "corp"), "push web corp:cn=Devs,dc=a", "push data kim.lee", "!User ann")
	wantFacts(t, ldap.export(t, ""), "!push web :cn=Devs,dc=a")
	wantFacts(t, recorded(t, fmt.Sprintf(changes, oidcLogin, "")).export(t, "dex"),
		"push web oidc/dex:Devs", "!pull shop ann", "!User ann")
}

func TestOddNamesStayText(t *testing.T) {
	m := recorded(t, `"users": [{"username": "Admin"}, {"username": "ann"}, {"username": "Ann"}, {"username": "dev"},
		{"username": "a\"},#\\é"}], "projects/9/webhook/policies": [{"name": "x\n---\nkind: Extra\u2028a: ["}],
		"projects/legacy/repositories/pinned/artifacts?q=tags=nil": [{"digest": "x\n---\nkind: Extra"}],
		"projects/9/members": [{"entity_name": "dev", "entity_type": "u", "role_id": 9}]`)
	wantFacts(t, m.export(t, ""), `User a"},#\é`, "!User Admin", "!pull shop ann", "!pull web dev", "!Extra ")
}

func TestTagRulesProtectAtLeastHarborsTags(t *testing.T) {
	for _, c := range []struct{ repositories, tags, protected, free string }{ // ! excludes, and | separates rules
		{"**/a/**/b", "v*", "a/b:v1 x/a/b:v1 a/x/y/b:v", "xa/b:v1 a/b:1"},
		{"{a,b/{c,d}}", `v[0-9]\.*|{x, y}`, "a:v1.0 b/d:x", "b:x a:y a:v10"},
		{"!a", "**/x", "b/c:x", "b:y"},
		{"", "!latest|!dev-*", "a:latest a:dev-1", ""},
		{"**", "!v[0-9]", "a:vx", ""},
		{"**", "!{a,b}", "a:c", "a:a"},
		{"**", "!**", "", "a:1"},
		{"{a", "[,a]", "a:a", ""},
		{"**", strings.Repeat("{a,b}", 40), "a:" + strings.Repeat("b", 40), ""},
	} {
		var rules []meta.TagRule
		for tags := range strings.SplitSeq(c.tags, "|") {
			more, _ := tagRulesFor("p", selectorOf(c.repositories, repoExcludes), selectorOf(tags, tagExcludes))
			rules = append(rules, more...)
		}
		rules = slices.CompactFunc(sortedBy(withDistinctPatterns(rules), ruleKey), // the registry keeps one for each key
			func(a, b meta.TagRule) bool { return ruleKey(a) == ruleKey(b) })
		for image := range strings.FieldsSeq(c.protected + " " + c.free) {
			repo, tag, _ := strings.Cut("p/"+image, ":")
			protects := func(r meta.TagRule) bool { return r.Protects(meta.RepoName(repo), meta.Tag(tag)) }
			got := slices.ContainsFunc(rules, protects)
			if got != slices.Contains(strings.Fields(c.protected), image) {
				t.Errorf("%+v: %s is protected: %v", c, image, got)
			}
		}
	}
}

func ruleKey(r meta.TagRule) string { return r.Repositories + ":" + r.Tags }

func selectorOf(pattern, excludes string) selector {
	if rest, is := strings.CutPrefix(pattern, "!"); is {
		return selector{Decoration: excludes, Pattern: rest}
	}
	return selector{Pattern: pattern}
}

func TestTeamRulesChangeOnlyTheOwner(t *testing.T) {
	h, err := recorded(t, "").client().Read(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	ruled := h.projects[slices.IndexFunc(h.projects, func(p project) bool { return len(enabledRules(p.immutable)) > 0 })]
	proxy := &h.projects[slices.IndexFunc(h.projects, project.isProxy)]
	proxy.immutable = ruled.immutable
	central, owned := string(Translate(h, Options{}).YAML), string(Translate(h, Options{TeamRules: true}).YAML)
	for _, doc := range strings.Split(owned, "---\n")[1:] {
		d, err := resource.Decode([]byte(doc))
		isRule := d.Kind.Name == resource.TagRuleKind || d.Kind.Name == resource.RetentionKind
		ofProxy := strings.Contains(doc, "cache/") // both proxy projects have such a name
		if isCentral := d.Namespace() == ""; isRule && (err != nil || isCentral != ofProxy) {
			t.Errorf("a rule is invalid (%v), or has the wrong owner:\n%s", err, doc)
		}
		owned = strings.NewReplacer(`metadata: {namespace: "`+d.Namespace()+"\"}\n", "",
			`, namespace: "`+d.Namespace()+`"`, "").Replace(owned)
	}
	if owned != central {
		t.Errorf("more than the owners differ:\n%s", owned)
	}
}
