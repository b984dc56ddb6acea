package node_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/declare"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/faketime"
	"skerry.dev/skerry/test/rounds"
)

// A declaredLogin is a secret with the hash that a file has for it.
type declaredLogin struct{ secret, hash string }

func newDeclaredToken() (l declaredLogin) {
	l.secret, l.hash = auth.NewToken()
	return l
}

func newDeclaredPassword() (l declaredLogin) {
	l.secret, l.hash = auth.NewSecret()
	return l
}

func viewDoc(kind, name, spec string, args ...any) string {
	return fmt.Sprintf("{apiVersion: access.skerry.dev/v1, kind: %s, metadata: {name: %q}, spec: {%s}}", kind, name,
		fmt.Sprintf(spec, args...))
}

func userDoc(name string, l declaredLogin, more string) string {
	return viewDoc("User", name, "passwordHash: %q, %s", l.hash, more)
}

func tokenDoc(name string, l declaredLogin, expires string) string {
	return viewDoc("Token", name, "secretHash: %q, expires: %s", l.hash, expires)
}

func bindingDoc(role, kind, name, on string) string {
	return viewDoc("RoleBinding", "", "role: %q, subject: {kind: %s, name: %q}, repositories: [%q]", role, kind, name, on)
}

func objectDoc(kind, name, spec string) string {
	return fmt.Sprintf("{apiVersion: skerry.dev/v1, kind: %s, metadata: {name: %s}, spec: {%s}}", kind, name, spec)
}

func yamlFile(docs ...string) []byte { return []byte(strings.Join(docs, "\n---\n")) }

// syncOf returns the request of skerry apply --set main --prune.
func syncOf(t *testing.T, docs ...string) api.SyncRequest {
	t.Helper()
	q := api.SyncRequest{Set: "main", Prune: true}
	parts, err := resource.ObjectsToApply(yamlFile(docs...))
	if err == nil {
		q.Documents, err = declare.Documents(parts)
	}
	if err != nil {
		t.Fatal(err)
	}
	return q
}

// sync returns a line for each object that has drifted, with its overrides and notes.
func (n *node) sync(q api.SyncRequest) string {
	n.t.Helper()
	all, err := n.client().Sync(n.t.Context(), q)
	n.noError(err)
	return driftOf(all)
}

func driftOf(all []api.Applied) (text string) {
	for _, a := range all {
		if a.Drifted() {
			text += fmt.Sprintln(a.Object, a.Result, a.Overrides, a.Warnings, a.Changes)
		}
	}
	return text
}

func (n *node) syncs(q api.SyncRequest, want ...string) {
	n.t.Helper()
	got := n.sync(q)
	if len(want) == 0 && got != "" || slices.ContainsFunc(want, func(w string) bool { return !strings.Contains(got, w) }) {
		n.t.Fatalf("the sync reports:\n%swant %q", got, want)
	}
}

// refusesSync fails the test unless a sync has an error with a text, and changes nothing.
func (n *node) refusesSync(q api.SyncRequest, want string) {
	n.t.Helper()
	before := n.exported()
	if _, err := n.client().Sync(n.t.Context(), q); err == nil || !strings.Contains(err.Error(), want) {
		n.t.Errorf("got %v, want an error with %q", err, want)
	}
	if after := n.exported(); !slices.Equal(before, after) {
		n.t.Errorf("the refused sync has changed\n%s\nto\n%s", before, after)
	}
}

func (n *node) exported() (docs []string) {
	n.t.Helper()
	e, err := n.client().Export(n.t.Context(), api.ExportRequest{ShowSecrets: true})
	n.noError(err)
	for _, doc := range e.Items {
		text, err := resource.YAML(doc)
		n.noError(err)
		docs = append(docs, string(text))
	}
	return docs
}

// answerTo returns the status of a request with credentials.
func (n *node) answerTo(name, secret, method, path string) int {
	n.t.Helper()
	req, err := http.NewRequestWithContext(n.t.Context(), method, n.url+path, nil)
	n.noError(err)
	req.SetBasicAuth(name, secret)
	resp, err := n.over.Do(req)
	n.noError(err)
	defer resp.Body.Close()
	return resp.StatusCode
}

func (n *node) logsIn(name string, l declaredLogin, want bool) {
	n.t.Helper()
	if status := n.answerTo(name, l.secret, "GET", "/v2/"); status == http.StatusOK != want {
		n.t.Fatalf("the login of %s gets %d; want success: %t", name, status, want)
	}
}

// problemText returns the texts of the problems with a reason.
func problemText(t *testing.T, c *api.Client, reason problem.Reason) (text string) {
	t.Helper()
	s, err := c.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range s.Problems {
		if p.Reason == reason {
			text += p.Title + " " + p.Text + "\n"
		}
	}
	return text
}

func awaitProblem(t *testing.T, c *api.Client, reason problem.Reason, want string) {
	t.Helper()
	text := func() string { return problemText(t, c, reason) }
	await.Within(time.Minute).Showing(text).Until(t, fmt.Sprintf("%s has %q", reason, want), func() bool {
		got := text()
		return strings.Contains(got, want) && (want != "" || got == "")
	})
}

func TestASyncKeepsEmergencyActions(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	c, ctx := n.client(), t.Context()
	ann, bob, ci := newDeclaredPassword(), newDeclaredPassword(), newDeclaredToken()
	files := func(ci declaredLogin, rollout string) api.SyncRequest {
		return syncOf(t, userDoc("ann", ann, "disabled: false"), userDoc("bob", bob, ""), tokenDoc("ci", ci, "never"),
			bindingDoc("registry-editor", "Token", "ci", "team"),
			objectDoc("Rollout", "all", "images: [{repository: team/app}], "+rollout))
	}
	n.syncs(files(ci, ""), "user/ann created", "token/ci created", "rollout/all created")
	n.syncs(files(ci, ""))

	pin := "sha256:" + strings.Repeat("a", 64)
	n.apply(objectDoc("Rollout", "all", "images: [{repository: team/app}], revision: "+pin))
	_, err := c.ChangeRollout(ctx, api.RolloutChange{Name: "all", Pause: true})
	n.noError(err)
	_, err = c.EditUser(ctx, "ann", api.UserEdit{Disabled: new(true)})
	n.noError(err)
	changed, err := c.SetPassword(ctx, "bob", api.PasswordRequest{})
	n.noError(err)
	n.noError(c.DeleteToken(ctx, "ci"))
	_, err = c.RotateKey(ctx, api.KeyRotation{Key: "token"})
	n.noError(err)

	n.syncs(files(ci, "maxConcurrency: 5"), "rollout/all configured [it was pinned to "+pin+" by hand it was paused",
		"user/ann unchanged [it was disabled", "token/ci absent [it was deleted", "absent [token/ci was deleted")
	n.logsIn("ann", ann, false)
	n.logsIn("ci", ci, false)
	n.logsIn("bob", declaredLogin{secret: changed}, true)
	for _, want := range []string{"user/ann: it was disabled", "token/ci: it was deleted", "paused by hand"} {
		awaitProblem(t, c, problem.ObjectOverridden, want)
	}

	// A new hash ends the override. The revoked one does not return by a revert, under another name, or after pruning.
	next := newDeclaredToken()
	n.syncs(files(next, "revision: sha256:"+strings.Repeat("b", 64)), "token/ci created", "configured [it was paused")
	n.logsIn("ci", next, true)
	staysRevoked := func(name string, q api.SyncRequest) {
		q.Prune = false
		if _, err := c.Sync(ctx, q); !strings.Contains(fmt.Sprint(err), "secret of the token ci was revoked by hand") {
			t.Errorf("a sync of the revoked secret as %s returns %v", name, err)
		}
		n.logsIn(name, ci, false) //nolint:contextcheck // it has the context of the test
	}
	staysRevoked("ci", files(ci, ""))
	staysRevoked("other", syncOf(t, tokenDoc("other", ci, "never")))
	without := syncOf(t, userDoc("ann", ann, ""), userDoc("bob", bob, ""))
	n.syncs(without, "token/ci deleted", "rollout/all kept")
	staysRevoked("ci", files(ci, ""))

	reset := files(ci, "")
	reset.Reset = true
	n.syncs(reset, "user/ann configured", "user/bob configured", "token/ci created", "rollout/all configured []")
	n.logsIn("ann", ann, true)
	n.syncs(files(ci, ""))
	awaitProblem(t, c, problem.ObjectOverridden, "")
}

func TestASyncKeepsThePasswordAfterACompromise(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	n.robot("ci")
	files, stolen := syncOf(t, n.exported()...), declaredLogin{secret: n.password}
	n.syncs(files)
	n.noError(n.client().DeleteToken(t.Context(), "ci"))
	_, err := n.client().RotateKey(t.Context(), api.KeyRotation{Compromised: true})
	n.noError(err)
	password, err := os.ReadFile(filepath.Join(n.data, "admin-password"))
	n.noError(err)
	n.password = strings.TrimSpace(string(password))
	n.syncs(files, "token/ci absent")
	n.logsIn("admin", stolen, false)
}

func TestASyncKeepsARehashedPassword(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	const bcrypt = "$2a$10$nWggbh.j/ICf/vWg9xlbrebxh3jY/6EBWzBNC2a0JSlide0ISXRAC"
	files := syncOf(t, userDoc("ann", declaredLogin{hash: bcrypt}, ""))
	n.sync(files)
	rehashed := "pbkdf2-sha256$600000$" + strings.Repeat("A", 22) + "$" + strings.Repeat("A", 43) + "$inherited"
	n.noError(n.a.Parts().Meta.ReplaceHash(t.Context(), "ann", rehashed, "bcrypt"+bcrypt))
	n.syncs(files)
	if !strings.Contains(strings.Join(n.exported(), ""), rehashed) {
		t.Error("the sync has restored the bcrypt hash")
	}
	n.syncs(syncOf(t, userDoc("ann", newDeclaredPassword(), ""), userDoc("bob", declaredLogin{hash: rehashed}, "")),
		"ann configured", "bob created")
	n.syncs(files, "ann configured") // a rehash is no revocation
	slow := declaredLogin{hash: strings.Replace(rehashed, "6", "6000", 1)}
	n.refusesSync(syncOf(t, userDoc("bob", slow, "")), "corrupt")
}

func TestASyncRefusesMistakesAndChangesNothing(t *testing.T) {
	faketime.Parallel(t)
	audit := filepath.Join(t.TempDir(), "audit.log")
	n := start(t, appliance.Config{Data: t.TempDir(), AuditLog: audit})
	ann, ci := newDeclaredPassword(), newDeclaredToken()
	good := []string{userDoc("ann", ann, ""), tokenDoc("ci", ci, "2001-02-03")}
	if got := n.sync(syncOf(t, append(good, bindingDoc("registry-editor", "User", "ann", "team"))...)); strings.Contains(
		got, ann.hash) || strings.Contains(got, ci.hash) || !strings.Contains(got, "expired on 2001-02-03") {
		t.Errorf("the report has a hash, or no warning:\n%s", got)
	}
	awaitProblem(t, n.client(), problem.TokenExpired, "ci expired on 2001-02-03")
	other := syncOf(t, good[0])
	other.Set = "other"
	n.refusesSync(other, "belongs to the set main")
	n.refusesSync(syncOf(t), "there are no objects")
	for doc, want := range map[string]string{
		viewDoc("User", "admin", "admin: false"):                     "line 5: user/admin: no enabled administrator",
		viewDoc("User", "admin", "admin: true, disabled: true"):      "no enabled administrator",
		viewDoc("User", "root", "admin: true"):                       "required for a new administrator",
		viewDoc("User", "bob", "passwordHash: hunter2"):              "plain text",
		viewDoc("User", "bob", "passwordHash: (hidden)"):             "export with --show-secrets",
		viewDoc("User", "bob", "groups: [system:masters]"):           "reserved",
		viewDoc("User", "bob", "admn: true"):                         "line 5: spec.admn: unknown field: did you mean admin?",
		viewDoc("User", "Ann", ""):                                   "letter case",
		viewDoc("User", "ann", "admin: true"):                        "line 1 has this object, too",
		viewDoc("User", "a:b", ""):                                   "colon",
		tokenDoc("twin", ci, "never"):                                "has the same secret",
		tokenDoc("late", newDeclaredToken(), "90d"):                  "spec.expires: expected a date",
		tokenDoc("raw", declaredLogin{hash: ci.secret}, "never"):     "this is a secret, not its hash",
		bindingDoc("editor", "User", "ann", "team"):                  "there is no role",
		bindingDoc("registry-editor", "Token", "nobody", "team"):     "does not exist",
		viewDoc("Namespace", "a/b", "title: x"):                      "not the name of a namespace",
		viewDoc("TagRule", "", "repositories: 'Team/*', tags: 'v*'"): "tagrule/",
		objectDoc("Upstream", "quay", "registry: 5"):                 "spec.registry",
	} {
		n.refusesSync(syncOf(t, good[0], good[1], doc, userDoc("new", ann, "")), want)
	}
	n.refusesSync(syncOf(t, bindingDoc("registry-editor", "Token", "ci", "team")), "no longer have the token ci")

	n.stop()
	records, err := os.ReadFile(audit)
	n.noError(err)
	for text, want := range map[string]bool{
		`"target":"user/ann","change":"created"`: true, `"target":"user/ann: registry-editor on team"`: true,
		ann.hash: false, ci.hash: false, ci.secret: false, "hunter2": false,
	} {
		if strings.Contains(string(records), text) != want {
			t.Errorf("the audit log has %s: %t", text, !want)
		}
	}
}

func TestPruningHasGuards(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	login, sync := newDeclaredPassword(), newDeclaredToken()
	stays := viewDoc("Namespace", "team", "title: Team")
	all := []string{
		stays, userDoc("root", login, "admin: true"), userDoc("ann", login, ""), userDoc("bob", login, ""),
		tokenDoc("sync", sync, "never"), bindingDoc("cluster-admin", "Token", "sync", "*"),
		viewDoc("TagRule", "", "repositories: 'team/*', tags: 'v*'"), objectDoc("Upstream", "quay", "registry: quay.invalid"),
	}
	n.sync(syncOf(t, all...))
	n.grant(meta.SubjectUser, "ann", "registry-editor on team")
	n.grant(meta.SubjectUser, "bob", "cluster-admin on *")
	n.robot("by-hand")

	caller := &api.Client{HTTP: n.over, Base: n.url, User: "sync", Password: sync.secret}
	byFile := syncOf(t, all[1:]...)
	byFile.Set, byFile.Prune, byFile.Delete, byFile.DryRun = "", false, true, true
	for _, q := range []api.SyncRequest{byFile, syncOf(t, stays)} {
		results, err := caller.Sync(t.Context(), q)
		n.noError(err)
		got := driftOf(results)
		if strings.Count(got, " kept ") != 6 || strings.Count(got, " deleted ") != 1 ||
			!strings.Contains(got, "user/ann deleted [] [the role registry-editor on team goes with it") {
			t.Errorf("want that only ann is deleted:\n%s", got)
		}
	}
	q := syncOf(t, stays)
	q.PruneKinds = []string{"tagrule", "Upstream"}
	n.syncs(q, "token/sync deleted", "upstream/quay deleted", "user/root kept")
	if left := strings.Join(n.exported(), ""); strings.Contains(left, "TagRule") || !strings.Contains(left, "by-hand") {
		t.Errorf("after pruning:\n%s", left)
	}
}

func TestASyncSkipsObjectsOfKubernetes(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir(), Kubeconfig: kubeconfig(t, unreachableURL(t))})
	managed := resource.Kubernetes{Server: "there", Kinds: []string{resource.PrunerKind}}
	n.noError(n.a.Parts().Kubernetes.Registry().Note(t.Context(), managed))
	pruner := "{apiVersion: imageregistry.operator.openshift.io/v1, kind: ImagePruner, metadata: {name: cluster}, " +
		"spec: {keepTagRevisions: 9}}"
	n.syncs(syncOf(t, pruner, viewDoc("Namespace", "team", "title: Team")), "imagepruner/cluster skipped", "team created")
}

func TestAKilledSyncFinishesWhenRepeated(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	login, ci := newDeclaredPassword(), newDeclaredToken()
	from := syncOf(t, userDoc("ann", login, ""), userDoc("old", login, ""), tokenDoc("ci", ci, "never"),
		tokenDoc("old", newDeclaredToken(), "never"), bindingDoc("registry-viewer", "Token", "old", "team"),
		viewDoc("TagRule", "", "repositories: 'team/*', tags: 'v*'"),
		objectDoc("Rollout", "all", "images: [{repository: team/app}]"))
	to := syncOf(t, userDoc("ann", newDeclaredPassword(), "groups: [dev]"), userDoc("new", login, "disabled: true"),
		tokenDoc("ci", ci, "2099-01-01"), bindingDoc("registry-editor", "User", "new", "team"),
		viewDoc("Namespace", "team", "title: Team"), objectDoc("Rollout", "all", "images: [{repository: a}], paused: true"))
	from.Reset, to.PruneKinds = true, []string{"tagrule"}
	n.sync(from)
	n.grant(meta.SubjectToken, "ci", "registry-editor on by-hand")
	n.sync(to)
	want := n.exported()
	entries := 0
	for killed := true; killed && entries < 200; entries += rounds.Of(3, 1) {
		n.sync(from)
		var err error
		killed, err = n.syncAndDie(to, entries, rounds.Of(false, true))
		n.noError(err)
		n.sync(to)
		if got := n.exported(); !slices.Equal(got, want) {
			t.Fatalf("killed after %d entries:\n%s\nwant\n%s", entries, got, want)
		}
		n.syncs(to)
	}
	if entries < 20 || entries >= 200 {
		t.Errorf("the sync has %d entries", entries)
	}
}

func TestAKilledSyncRevivesNoToken(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	for _, renewal := range []bool{false, true} {
		for entries, killed := 0, true; killed && entries < 20; entries++ {
			name, login := fmt.Sprintf("ci-%t-%d", renewal, entries), newDeclaredToken()
			q := syncOf(t, tokenDoc(name, login, "2099-01-01"))
			if q.Prune = false; renewal {
				n.sync(syncOf(t, tokenDoc(name, login, "never")))
			}
			var err error
			killed, err = n.syncAndDie(q, entries, false)
			n.noError(err)
			deleted := n.client().DeleteToken(t.Context(), name) == nil
			n.sync(q)
			n.logsIn(name, login, !deleted && !renewal) // a deletion in the middle of a renewal counts, too
		}
	}
}

func (n *node) reloadObjects() {
	n.t.Helper()
	_, err := n.a.ReloadObjects(n.t.Context())
	n.noError(err)
}

func writeObjects(t *testing.T, dir string, docs ...string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Join(dir, "team"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "team", "all.yaml"), yamlFile(docs...), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestADirectoryIsSyncedOnlyWhenItChanges(t *testing.T) {
	faketime.Parallel(t)
	cfg := appliance.Config{Data: t.TempDir(), ObjectsDir: filepath.Join(t.TempDir(), "objects")}
	n := start(t, cfg)
	awaitProblem(t, n.client(), problem.ObjectsDirFails, "no such file")
	ann, rule := newDeclaredPassword(), viewDoc("TagRule", "", "repositories: 'team/*', tags: 'v*'")
	writeObjects(t, cfg.ObjectsDir, userDoc("ann", ann, ""), viewDoc("Namespace", "team", "title: Team"), rule)
	n.reloadObjects()
	n.logsIn("ann", ann, true)
	awaitProblem(t, n.client(), problem.ObjectsDirFails, "")

	n.noError(n.client().SetTeam(t.Context(), api.Team{Name: "team", Title: "By hand"}))
	before := n.exported()
	n.stop()
	n = start(t, cfg)
	n.reloadObjects()
	for _, bad := range []string{"", viewDoc("User", "bob", "admn: true"), viewDoc("User", "admin", "")} {
		writeObjects(t, cfg.ObjectsDir, bad)
		if _, err := n.a.ReloadObjects(t.Context()); err == nil || !strings.Contains(err.Error(), "all.yaml") {
			t.Errorf("%q: the reload returns %v", bad, err)
		}
	}
	if after := n.exported(); !slices.Equal(before, after) {
		t.Errorf("a restart and invalid files have changed\n%s\nto\n%s", before, after)
	}

	writeObjects(t, cfg.ObjectsDir, viewDoc("Namespace", "team", "title: Team"))
	wantText(t, both(n.a.ReloadObjects(t.Context())), "do not follow objects-dir: tagrule/")
	for _, title := range []string{"Team", "Another"} { // the kept rule fails no later reload, with or without a sync
		writeObjects(t, cfg.ObjectsDir, viewDoc("Namespace", "team", "title: %s", title))
		n.wantFinishedReload()
	}
	n.logsIn("ann", ann, false)
	awaitProblem(t, n.client(), problem.ObjectsLeftAlone, "--prune-kind tagrule")
	n.noError(n.client().ChangeTagRules(t.Context(), func([]meta.TagRule) ([]meta.TagRule, error) { return nil, nil }))
	awaitProblem(t, n.client(), problem.ObjectsLeftAlone, "")
}

func TestADirectoryWaitsUntilAllNodesAgree(t *testing.T) {
	faketime.Parallel(t)
	dirs := []string{t.TempDir(), t.TempDir(), ""}
	title := func(text string) string { return viewDoc("Namespace", "team", "title: %s", text) }
	writeObjects(t, dirs[0], title("first"))
	writeObjects(t, dirs[1], "# another comment\n"+title("first"))
	nodes, client, password := startThree(t, func(i int, c *appliance.Config) { c.ObjectsDir = dirs[i] })
	c := &api.Client{HTTP: client, Base: "https://" + nodes[2].Addr().String(), User: "admin", Password: password}
	stored := func() string {
		teams, err := c.Teams(t.Context())
		return fmt.Sprint(teams, err)
	}
	reload := func(node int, text string) api.ReloadReport {
		writeObjects(t, dirs[node], title(text))
		report, err := nodes[node].ReloadObjects(t.Context())
		if err != nil || len(report.Unfinished) > 0 {
			t.Fatal(report.Unfinished, err)
		}
		return report
	}
	reload(0, "first")
	reload(1, "first")
	wantText(t, reload(0, "second").ObjectsWaitFor, "[n1]")
	awaitProblem(t, c, problem.ObjectsDirDiffers, "[n0] and [n1]")
	if !strings.Contains(stored(), "first") {
		t.Errorf("while the nodes differ: %s", stored())
	}
	reload(1, "second")
	await.Within(time.Minute).Showing(stored).Until(t, "the sync", func() bool {
		return strings.Contains(stored(), "second")
	})
	awaitProblem(t, c, problem.ObjectsDirDiffers, "")
}

func TestASiteJoinsOnceWithItsFile(t *testing.T) {
	faketime.Parallel(t)
	centre := start(t, appliance.Config{Data: t.TempDir()})
	centre.apply(objectDoc("Site", "ship", ""))
	token, err := centre.client().SiteToken(t.Context(), api.SiteTokenRequest{Site: "ship"})
	centre.noError(err)
	cfg := appliance.Config{Data: t.TempDir(), SiteJoinFile: filepath.Join(t.TempDir(), "join")}
	centre.noError(os.WriteFile(cfg.SiteJoinFile, []byte(token.Token), 0o600))
	site := start(t, cfg)
	awaitProblem(t, site.client(), problem.SiteJoinFails, "expected the URL")
	centre.noError(os.WriteFile(cfg.SiteJoinFile, []byte(centre.url+" "+token.Token+"\n"), 0o600))
	site.reloadObjects()
	awaitProblem(t, site.client(), problem.SiteJoinFails, "")
	_, err = site.client().ChangeCentre(t.Context(), api.CentreChange{Action: api.CentreLeave})
	site.noError(err)

	// The problem shows when the node has read the file again.
	site.noError(os.WriteFile(cfg.SiteJoinFile, nil, 0o600))
	wantText(t, both(site.a.ReloadObjects(t.Context())), "cannot join with site-join-file")
	awaitProblem(t, site.client(), problem.SiteJoinFails, "expected the URL")
	site.noError(os.WriteFile(cfg.SiteJoinFile, []byte("skerry site join "+centre.url+" "+token.Token), 0o600))
	site.reloadObjects()
	awaitProblem(t, site.client(), problem.SiteJoinFails, "")
	if s, err := site.client().Centre(t.Context()); err == nil {
		text, _ := json.Marshal(s)
		t.Errorf("the site has joined again: %s", text)
	}
}
