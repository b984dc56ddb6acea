package node_test

import (
	"fmt"
	mathrand "math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
	"skerry.dev/skerry/test/rounds"
)

// A randomRegistry is built with the requests of commands. It ignores refusals, such as that of a second creation.
type randomRegistry struct {
	*node
	random *mathrand.Rand
	logins map[[2]string]bool // all names and secrets that ever existed
}

func (r *randomRegistry) pick(from ...string) string { return from[r.random.IntN(len(from))] }
func (r *randomRegistry) coin() bool                 { return r.random.IntN(2) == 0 }
func (r *randomRegistry) user() string               { return r.pick("ann", "Bob", "eve@corp.example", "123", "no") }
func (r *randomRegistry) token() string              { return r.pick("ci", "team/deploy", "true") }
func (r *randomRegistry) group() string              { return r.pick("dev", "Site Admins", "ops") }

func (r *randomRegistry) randomGrant() api.Grant {
	g := api.Grant{
		Role: r.pick("registry-editor", "system:image-puller", "registry-admin", "cluster-admin"),
		On:   r.pick("team", "team/app", "o*", "*"),
	}
	g.Kind = meta.SubjectKind(r.pick("User", "Group", "Token"))
	g.Subject = map[meta.SubjectKind]string{"User": r.user(), "Group": r.group(), "Token": r.token()}[g.Kind]
	return g
}

func (r *randomRegistry) changeAccess() {
	c, ctx := r.client(), r.t.Context()
	name, secret := r.user(), ""
	switch r.random.IntN(12) {
	case 0, 1:
		secret, _ = c.AddUser(ctx, name, api.UserRequest{Admin: r.random.IntN(4) == 0, Groups: []string{r.group()}})
	case 2:
		secret, _ = c.SetPassword(ctx, name, api.PasswordRequest{})
	case 3:
		_, _ = c.EditUser(ctx, name, api.UserEdit{Disabled: new(r.coin()), AddGroups: []string{r.group()}})
	case 4:
		r.do(http.MethodDelete, api.Prefix+r.pick("/users/ann", "/tokens/ci"), "", nil)
	case 5, 6:
		var q api.TokenRequest
		if name = r.token(); r.coin() {
			q.Expires = time.Now().Add(time.Duration(1+r.random.IntN(9000)) * time.Hour)
		}
		secret, _ = c.AddToken(ctx, name, q)
	case 7:
		name = r.token()
		secret, _ = c.RenewToken(ctx, name)
	case 8:
		_ = c.Revoke(ctx, r.randomGrant())
	default:
		_ = c.Grant(ctx, r.randomGrant())
	}
	if secret != "" {
		r.logins[[2]string{name, secret}] = true
	}
}

func (r *randomRegistry) changeRules() {
	c, ctx, name := r.client(), r.t.Context(), r.pick("a", "b")
	switch r.random.IntN(4) {
	case 0:
		r.noError(c.SetTeam(ctx, api.Team{Name: "team", Title: r.pick("", "No", "Ü: #1"), Description: r.pick("", "007")}))
	case 1:
		rule := meta.TagRule{Repositories: r.pick("*", "team/*"), Tags: r.pick("v*", "1.0"), Except: r.pick("", "*-rc")}
		r.noError(c.ChangeTagRules(ctx, func(rules []meta.TagRule) ([]meta.TagRule, error) {
			same := func(old meta.TagRule) bool { return old.Repositories == rule.Repositories && old.Tags == rule.Tags }
			return append(slices.DeleteFunc(rules, same), rule), nil
		}))
	default:
		r.apply(r.pick(
			objectDoc("Upstream", name, "registry: "+name+".invalid, offline: true, link: {bytesPerSecond: 10MB}"),
			objectDoc("ResourceQuota", name, "namespace: other, hard: {openshift.io/image-tags: "+r.pick("1", "5")+"}"),
			objectDoc("RetentionPolicy", name, "rules: [{repositories: [tmp/*], keep: {mostRecentlyPushedCount: 3}}]"),
			objectDoc("Rollout", name, "images: [{repository: team/app}], paused: "+r.pick("true", "false")),
			objectDoc("Site", name, "every: 90s"), objectDoc("Zone", name, ""),
			objectDoc("Scanner", "cluster", "database: scans/db:2"),
			"{apiVersion: v1, kind: Secret, metadata: {name: "+name+", labels: {a: b}}, stringData: {key: hunter2}}",
			"{apiVersion: v1, kind: ConfigMap, metadata: {name: "+name+"}, data: {key: \"two\\nlines\"}}",
			"{apiVersion: v1, kind: LimitRange, metadata: {name: "+name+", namespace: team}, "+
				"spec: {limits: [{type: openshift.io/Image, max: {storage: 1Gi}}]}}",
			"{apiVersion: imageregistry.operator.openshift.io/v1, kind: ImagePruner, metadata: {name: cluster}, "+
				"spec: {keepTagRevisions: 0, suspend: true}}",
			"{apiVersion: imageregistry.operator.openshift.io/v1, kind: Config, metadata: {name: cluster}, "+
				"spec: {managementState: Managed, replicas: 1, httpSecret: hunter2}}",
		))
	}
}

// decisions returns the answers of a registry to requests with all logins, and to moves of tags.
func decisions(n *node, logins map[[2]string]bool) (all []string) {
	for login := range logins {
		for _, request := range []string{
			"GET /v2/team/app/tags/list", "POST /v2/team/lib/blobs/uploads/", "POST /v2/other/app/blobs/uploads/",
			"GET " + api.Prefix + "/tagrules",
		} {
			method, path, _ := strings.Cut(request, " ")
			status := n.answerTo(login[0], login[1], method, path)
			if all = append(all, fmt.Sprint(login, request, status)); status == http.StatusUnauthorized {
				break // more failures would reach the limit for logins
			}
		}
	}
	for _, content := range []string{"first", "second"} {
		for _, image := range []string{"team/app:v1", "team/app:v2-rc", "team/app:1.0", "other/app:v1"} {
			repo, tag, _ := strings.Cut(image, ":")
			n.putBlob(repo, []byte(content))
			status, _ := n.do(http.MethodPut, "/v2/"+repo+"/manifests/"+tag, manifestType, manifestOf([]byte(content)))
			all = append(all, fmt.Sprint(content, image, status))
		}
	}
	slices.Sort(all)
	return all
}

func TestAnExportMakesTheSameRegistry(t *testing.T) {
	t.Parallel()
	for seed := range uint64(rounds.Of(2, 30)) {
		faketime.Run(t, fmt.Sprint(seed), func(t *testing.T) {
			from := &randomRegistry{
				start(t, appliance.Config{Data: t.TempDir()}), mathrand.New(mathrand.NewPCG(seed, 0)), map[[2]string]bool{},
			}
			for range 20 {
				from.changeAccess()
				from.changeAccess()
				from.changeRules()
			}
			docs := from.exported()
			to := start(t, appliance.Config{Data: t.TempDir()})
			to.syncs(syncOf(t, docs...), "user/admin configured")
			to.password = from.password

			diff := syncOf(t, docs...)
			diff.DryRun = true
			to.syncs(diff)
			if got := to.exported(); !slices.Equal(got, docs) {
				t.Errorf("the copy has\n%s\nwant\n%s", got, docs)
			}
			store := to.a.Parts().Meta
			access, objects := store.AccessGeneration(), versionsOfObjects(to)
			to.syncs(syncOf(t, docs...))
			if access != store.AccessGeneration() || objects != versionsOfObjects(to) {
				t.Error("the second sync has changed something")
			}
			if want, got := decisions(from.node, from.logins), decisions(to, from.logins); !slices.Equal(got, want) {
				t.Errorf("the copy decides\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
			}

			hidden, err := from.client().Export(t.Context(), api.ExportRequest{})
			from.noError(err)
			same := api.SyncRequest{DryRun: true}
			for _, doc := range hidden.Items {
				same.Documents = append(same.Documents, api.Document{Object: doc})
				if text := string(doc); strings.Contains(text, "sha256$") || strings.Contains(text, "hunter2") ||
					strings.Contains(text, "aHVudGVyMg") {
					t.Errorf("an export without secrets has %s", text)
				}
			}
			from.syncs(same)
		})
	}
}

func versionsOfObjects(n *node) (versions string) {
	kinds := []string{"SetMember", "TeamText"}
	for _, k := range resource.Kinds() {
		kinds = append(kinds, k.Name)
	}
	for _, kind := range kinds {
		all, err := n.a.Parts().Meta.Resources(kind)
		n.noError(err)
		for _, r := range all {
			versions += fmt.Sprintln(r.Kind, r.Name, r.Version)
		}
	}
	return versions
}
