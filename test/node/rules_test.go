package node_test

import (
	"crypto/rand"
	"encoding/pem"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

const sourcesHead = "apiVersion: config.openshift.io/v1\nkind: Image\nmetadata: {name: cluster}\n"

func TestAStoredRuleThatCanMatchNothingStopsAllRetention(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	for _, tag := range []string{"v1", "build-1"} {
		n.push("team/app", tag, []byte(rand.Text()))
	}
	const broken = `{"apiVersion": "skerry.dev/v1", "kind": "RetentionPolicy", "metadata": {"name": "cluster"},
		"spec": {"rules": [{"repositories": ["*"], "tags": ["“v*”"]}]}}`
	if err := putObject(t, n.a, resource.RetentionKind, broken); err != nil {
		t.Fatal(err)
	}
	n.apply(strings.Replace(retentionHead, "builds", "others", 1) +
		`  - {repositories: ["*"], keep: {mostRecentlyPushedCount: 1}}`)

	const cause = "can match no tag"
	if _, err := n.client().Retain(t.Context(), api.RetentionRequest{}); err == nil ||
		!strings.Contains(err.Error(), cause) {
		t.Errorf("retention: %v, want the cause", err)
	}
	n.want(http.StatusOK, http.MethodGet, "/v2/team/app/manifests/v1", "", nil)
	if !strings.Contains(n.status(), "RetentionFails") {
		t.Error("the status has no problem")
	}
	k, _ := resource.KindOf(resource.RetentionKind)
	doc, err := n.client().Object(t.Context(), k, "cluster")
	if err != nil || !strings.Contains(string(doc), cause) || !strings.Contains(n.status(), cause) {
		t.Fatalf("the object and the status must name the cause: %s, %v", doc, err)
	}

	if a := n.apply(strings.Replace(string(doc), `["“v*”"]`, `["v*"]`, 1)); len(a.Warnings) > 0 {
		t.Errorf("the corrected policy says %q", a.Warnings)
	}
	if got := retentionTags(n.retain(true), false); !slices.Equal(got, []string{"team/app:build-1", "team/app:v1"}) {
		t.Errorf("after the correction, %q stay", got)
	}
}

func TestTheAPIRefusesRulesThatCanMatchNothing(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	status, _, answer := n.tryApply(sourcesHead+"spec: {registrySources: {blockedRegistries: [up.test/*]}}", false)
	if status == http.StatusOK || !strings.Contains(answer, "can match no image") {
		t.Errorf("blockedRegistries: status %d: %s", status, answer)
	}
	err := n.client().ChangeTagRules(t.Context(), func([]meta.TagRule) ([]meta.TagRule, error) {
		return []meta.TagRule{{Repositories: "*", Tags: "^v.*"}}, nil
	})
	if err == nil || !strings.Contains(err.Error(), "can match no tag") {
		t.Errorf("a rule for protected tags: %v", err)
	}
	n.push("team/app", "v1", []byte("x"))
	n.push("app", "v1", []byte("x"))
	a := n.apply(retentionHead + "  - {repositories: [team, app]}")
	if len(a.Warnings) != 1 || !strings.Contains(a.Warnings[0], "team/*") {
		t.Errorf("a namespace in the place of a repository: %q", a.Warnings)
	}
}

func TestAMirrorAnswersForAllSpellingsOfARegistry(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	n.apply(sourcesHead + "spec: {externalRegistryHostnames: [Ours.test]}")
	for _, repo := range []string{"up.test/a", "up.test-443/b", "up.test-05000/c", "ours.test/d"} {
		n.push(repo, "1", []byte(repo))
	}
	for path, status := range map[string]int{
		"a/manifests/1?ns=Up.test.":      http.StatusOK,
		"a/manifests/1?ns=up.test:443":   http.StatusOK,
		"b/manifests/1?ns=up.test:443":   http.StatusOK,
		"c/manifests/1?ns=up.test:05000": http.StatusOK,
		"a/manifests/1?ns=up.test:5000":  http.StatusNotFound,
		"d/manifests/1?ns=ours.test:443": http.StatusNotFound, // no other registry
	} {
		n.want(status, http.MethodGet, "/v2/"+path, "", nil)
	}
}

func TestTheKeyOfACAMayHaveAnySpelling(t *testing.T) {
	faketime.Parallel(t)
	far, near := start(t, appliance.Config{Data: t.TempDir()}), start(t, appliance.Config{Data: t.TempDir()})
	far.putImage("org/app", "1", []byte("{}"), []byte("x"))
	l := newProxy(t, far)
	s := faketime.NewTLSServer(http.HandlerFunc(l.pass))
	atEnd(t, s.Close)
	l.host = strings.TrimPrefix(s.URL, "https://")
	padded := strings.Replace(l.host, ":", ":0", 1)
	near.giveLogin(padded, far.password)
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})
	near.apply(fmt.Sprintf("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: ours}\ndata: {%q: %q}\n",
		strings.Replace(padded, ":", "..", 1), ca))
	near.apply(sourcesHead + "spec: {additionalTrustedCA: {name: ours}}")
	near.upstream(l, "freshFor: 0s")
	near.want(http.StatusOK, http.MethodGet, "/v2/plant/org/app/manifests/1", "", nil)
}

// Roles take team for a namespace. In a rule it is one repository, so the rule would not keep the releases.
func TestARuleThatNamesANamespaceKeepsItsTags(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	n.push("team/app", "v1", []byte("release"))
	n.push("team/app", "build", []byte("build"))
	const others = `, tags: ["v*"]}` + "\n" + `  - {repositories: ["*"], keep: {mostRecentlyPushedCount: 1}}`
	n.apply(retentionHead + "  - {repositories: [team]" + others)
	n.push("other/app", "1", []byte("1"))
	n.push("other/app", "2", []byte("2"))
	if got := retentionTags(n.retain(false), true); !slices.Equal(got, []string{"other/app:1"}) {
		t.Errorf("retention has deleted %v", got)
	}
	if !strings.Contains(n.status(), "'team/*'") {
		t.Error("the status does not name the remedy")
	}
	n.apply(retentionHead + `  - {repositories: [team, "team/*"]` + others)
	if got := retentionTags(n.retain(true), false); !slices.Contains(got, "team/app:v1") {
		t.Errorf("%v stay, want the release", got)
	}
}

func TestRetentionThatANamespaceHadStoppedNeedsAConfirmation(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	n.push("team/app", "1", []byte("1"))
	n.push("other/app", "1", []byte("1"))
	n.push("other/app", "2", []byte("2"))
	n.noError(putObject(t, n.a, resource.RetentionKind, `{"metadata": {"name": "cluster"},
		"spec": {"rules": [{"repositories": ["team", "other/*"], "keep": {"mostRecentlyPushedCount": 1}}]}}`))
	if r := n.retain(false); r.Deleted != 0 {
		t.Errorf("the unconfirmed policy has deleted %d tags", r.Deleted)
	}

	n.noError(putObject(t, n.a, resource.RetentionKind, `{"metadata": {"name": "cluster"},
		"spec": {"rules": [{"repositories": ["team", "other/*"], "keep": {"mostRecentlyPushedCount": 1}}]}}`))
	if r := n.retain(false); r.Deleted != 1 {
		t.Errorf("the resumed policy has deleted %d tags", r.Deleted)
	}
}

func TestTheStatusNamesATagRuleForANamespace(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	n.push("shop/web/app", "v1", []byte("release"))
	for patterns, warns := range map[string]bool{
		"shop": true, "shop/web": true, "shop shop/*": false, "shop/web/app": false, "sho": false,
	} {
		n.noError(n.client().ChangeTagRules(t.Context(), func([]meta.TagRule) (rules []meta.TagRule, _ error) {
			for pattern := range strings.FieldsSeq(patterns) {
				rules = append(rules, meta.TagRule{Repositories: pattern, Tags: "v*"})
			}
			return rules, nil
		}))
		if got := strings.Contains(n.status(), "RuleNamesNamespace"); got != warns {
			t.Errorf("%s: the status warns: %t", patterns, got)
		}
	}
}
