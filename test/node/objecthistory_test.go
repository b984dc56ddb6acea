package node_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/openshift/release/releasetest"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/test/faketime"
)

// A historyRow changes one value of an object. body is the document below its metadata, with %s for that value.
type historyRow struct{ name, body, old, next string }

func historyRows(t *testing.T) map[string]historyRow {
	t.Helper()
	hex := strings.Repeat("a", 64)
	mirrors := "[{source: a.example/b, mirrors: [%s]}]}"
	_, tokenHash := auth.NewToken()
	graph := fmt.Sprintf("spec: {repositories: [%%s], keys: [%q], graphData: 'a/b@sha256:%s'}",
		releasetest.NewKey(t).Public, hex)
	return map[string]historyRow{
		"Config":      {"cluster", "spec: {managementState: Managed, replicas: 1, logLevel: %s}", "Debug", "Trace"},
		"ImagePruner": {"cluster", "spec: {suspend: true, keepTagRevisions: %s}", "71", "72"},
		"Image":       {"cluster", "spec: {registrySources: {blockedRegistries: [%s]}}", "old.example", "new.example"},
		"Secret":      {"a", "stringData: {key: %s}", "hunter1", "hunter2"},
		"ConfigMap":   {"a", "data: {key: %s}", "first", "second"},

		"ImageDigestMirrorSet": {"a", "spec: {imageDigestMirrors: " + mirrors, "old.example/b", "new.example/b"},
		"ImageTagMirrorSet":    {"a", "spec: {imageTagMirrors: " + mirrors, "old.example/b", "new.example/b"},

		"Upstream":        {"a.example", "spec: {offline: true, link: {monthlyBytes: %s}}", "71G", "72G"},
		"Zone":            {"a", "spec: {link: {monthlyBytes: %s}}", "71G", "72G"},
		"RetentionPolicy": {"a", "spec: {rules: [{repositories: [team/app], tags: [%s]}]}", "first", "second"},
		"ResourceQuota":   {"a", "spec: {namespace: team, hard: {storage: %s}}", "71G", "72G"},
		"LimitRange":      {"team/a", "spec: {limits: [{type: openshift.io/Image, max: {storage: %s}}]}", "71G", "72G"},
		"Webhook":         {"a", "spec: {url: 'http://127.0.0.1:1', addresses: Loopback, events: [%s]}", "Push", "Delete"},
		"Site":            {"a", "spec: {platforms: [%s]}", "linux/arm64", "linux/amd64"},
		"Rollout":         {"a", "spec: {images: [{repository: %s}]}", "team/first", "team/second"},
		"Scanner":         {"cluster", "spec: {database: 'none:2', repositories: [%s]}", "first/app", "second/app"},
		"Block":           {"sha256-" + hex, "spec: {digest: 'sha256:" + hex + "', reason: %s}", "first", "second"},

		"LDAPIdentityProvider": {"a", "spec: {url: 'ldaps://127.0.0.1:1/dc=%s'}", "first", "second"},
		"UpdateGraph":          {"cluster", graph, "a/first", "a/second"},

		"User":      {"ann", "spec: {passwordHash: '$2a$10$" + hex[:53] + "', groups: [%s]}", "first", "second"},
		"Token":     {"ci", "spec: {secretHash: '" + tokenHash + "', expires: '%s'}", "2090-01-01", "2091-01-01"},
		"Namespace": {"team", "spec: {title: %s}", "first", "second"},
		"TagRule":   {"", "spec: {repositories: team/app, tags: v*, except: %s}", "v1", "v2"},
		"RoleBinding": { // each value is another object
			"", "spec: {role: registry-viewer, subject: {kind: Group, name: qa}, repositories: %s}", "first", "second",
		},
	}
}

func (r historyRow) document(k resource.Kind, value string) string {
	namespace, name := k.Place(r.name)
	if !k.Namespaced {
		namespace = ""
	}
	return fmt.Sprintf("apiVersion: %s\nkind: %s\nmetadata: {name: '%s', namespace: '%s'}\n"+r.body,
		k.APIVersion(), k.Name, name, namespace, value)
}

func (n *node) activities() api.ActivityPage {
	n.t.Helper()
	page, err := n.client().Activities(n.t.Context(), api.ActivityQuery{})
	n.noError(err)
	return page
}

// lastEdit returns the newest change of an object, and its fields as text.
func (n *node) lastEdit(object string) (last api.NamedActivity, from, to string) {
	n.t.Helper()
	changes := n.activities().ChangesOf(object)
	if len(changes) == 0 || changes[0].Edit == nil {
		n.t.Fatalf("%s has no values on record: %+v", object, changes)
	}
	for _, f := range changes[0].Edit.Fields {
		from, to = from+f.From, to+f.To
	}
	return changes[0], from, to
}

func TestEachKindHasAHistory(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	rows := historyRows(t)
	for _, k := range append(resource.Kinds(), resource.Views()...) {
		row, has := rows[k.Name]
		if !has {
			t.Fatalf("add a row for the kind %s", k.Name)
		}
		n.apply(row.document(k, row.old))
		object := n.apply(row.document(k, row.next)).Object
		wantOld, wantNext := row.old, row.next
		switch k.Name {
		case resource.SecretKind:
			wantOld, wantNext = resource.Hidden, resource.Hidden
		case resource.RoleBindingKind:
			wantOld = ""
		}
		changed, from, to := n.lastEdit(object)
		if !strings.Contains(from, wantOld) || !strings.Contains(to, wantNext) {
			t.Errorf("%s has changed from %s to %s", object, from, to)
		}

		_, name, _ := strings.Cut(object, "/")
		n.noError(n.client().DeleteObject(t.Context(), api.ObjectName{Kind: k.Name, Name: name}))
		if _, from, _ := n.lastEdit(object); k.Group != "" && !strings.Contains(from, wantNext) {
			t.Errorf("the deleted %s had %s", object, from)
		}

		doc, _, err := n.activities().Before(object, changed.Time)
		if k.IsView() || k.Name == resource.SecretKind {
			if err == nil {
				t.Errorf("%s has the earlier document %s", object, doc)
			}
			continue
		}
		n.noError(err)
		n.apply(string(doc))
		if again := n.apply(row.document(k, row.old)); again.Result != api.ResultUnchanged {
			t.Errorf("the restored %s differs: %v", object, again.Changes)
		}
	}

	all, _ := json.Marshal(n.activities())
	for _, secret := range []string{"hunter", "aHVudGVy", "$2a$"} {
		if strings.Contains(string(all), secret) {
			t.Errorf("the history has %s", secret)
		}
	}
	if _, from, _ := n.lastEdit("token/ci"); from != `"2091-01-01"`+resource.Hidden {
		t.Errorf("the history has the hash of a token: %s", from)
	}
}

func TestSecretsInUnexpectedFieldsStayOutOfTheHistory(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	const configMap = "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a%s}\ndata: {%s}"
	copied := `'{"apiVersion":"v1","data":{"key":"hunter"}}'`
	for _, c := range [][2]string{
		{"", "proxy: 'http://bob:hunter@proxy.example'"},
		{"", "hook: 'https://ci.example/?a=b&token=hunter'"},
		{"", "adminPassword: hunter"},
		{"", "key: '-----BEGIN PRIVATE KEY----- hunter'"},
		{", annotations: {tool.example/original: " + copied + "}", ""},
		{", annotations: {kubectl.kubernetes.io/last-applied-configuration: " + copied + "}", "a: b"},
	} {
		n.apply(fmt.Sprintf(configMap, c[0], c[1]))
		n.apply(fmt.Sprintf(configMap, "", ""))
		all, _ := json.Marshal(n.activities())
		if strings.Contains(string(all), "hunter") {
			t.Fatalf("the history has the secret of %s", cmp.Or(c[0], c[1]))
		}
		if last, _, _ := n.lastEdit("configmap/a"); strings.Contains(string(last.Edit.Before), resource.Hidden) {
			t.Errorf("an apply would store a placeholder: %s", last.Edit.Before)
		}
	}
}

func TestTheAuditLogHasOnlyTheValuesOfASpec(t *testing.T) {
	faketime.Parallel(t)
	file := filepath.Join(t.TempDir(), "audit.log")
	n := start(t, appliance.Config{Data: t.TempDir(), AuditLog: file})
	for _, value := range []string{"hunter1", "hunter2"} {
		n.apply("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a, annotations: {note: " + value + "}}\n" +
			"data: {dsn: " + value + "}")
	}
	n.config("{managementState: Managed, replicas: 1, logLevel: Debug, observedConfig: {dsn: hunter3}, " +
		"unsupportedConfigOverrides: {deployment: {annotations: {dsn: hunter4}}}}")
	if _, from, _ := n.lastEdit("configmap/a"); !strings.Contains(from, "hunter1") {
		t.Errorf("the history lacks the old data: %s", from)
	}

	n.stop()
	text, err := os.ReadFile(file)
	n.noError(err)
	if log := string(text); strings.Contains(log, "hunter") || !strings.Contains(log, "data.dsn") ||
		!strings.Contains(log, "Debug") {
		t.Errorf("the audit log is:\n%s", log)
	}
}

func TestTheAnnotationsOfASecretStayOutOfTheHistory(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	n.apply("apiVersion: v1\nkind: Secret\nmetadata: {name: a, annotations: {openshift.io/token-secret.value: hunter}}")
	if _, _, to := n.lastEdit("secret/a"); to != resource.Hidden {
		t.Errorf("the history has %s", to)
	}
}

func TestAGrantIsListedInOneLine(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	g := api.Grant{Role: "registry-viewer", Kind: "Group", Subject: "qa", On: "team"}
	n.noError(n.client().Grant(t.Context(), g))
	if granted, _, _ := n.lastEdit(g.Target()); granted.Details() != nil {
		t.Errorf("%q repeats the object %s", granted.Details(), granted.Object)
	}
}

func TestTheHistoryOutlastsARestart(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	n.config("{managementState: Managed, replicas: 1, logLevel: Debug}")
	between := time.Now()
	n.stop()
	n = start(t, appliance.Config{Data: n.data})
	n.config("{managementState: Managed, replicas: 1, logLevel: Normal}")
	n.stop()
	n = start(t, appliance.Config{Data: n.data})

	page := n.activities()
	doc, _, err := page.Before("config.imageregistry/cluster", between.Add(time.Millisecond))
	if !strings.Contains(string(doc), "Debug") || len(page.ChangesOf("config.imageregistry/cluster")) != 2 {
		t.Errorf("the earlier document is %s (%v), among %+v", doc, err, page.Items)
	}
}

func TestEachNodeRecordsTheValuesOfARolloutsPause(t *testing.T) {
	faketime.Parallel(t)
	nodes, client, password := startThree(t)
	k, _ := resource.KindOf(resource.RolloutKind)
	for i, a := range nodes { // the leader changes the object
		c := &api.Client{HTTP: client, Base: "https://" + a.Addr().String(), User: "admin", Password: password}
		row := historyRows(t)[k.Name]
		row.name = fmt.Sprint("fleet", i)
		waitFor(t, func() error {
			_, err := c.ApplyObject(t.Context(), api.ApplyRequest{Document: row.document(k, row.old)})
			if err == nil {
				_, err = c.ChangeRollout(t.Context(), api.RolloutChange{Name: row.name, Pause: true})
			}
			return err
		})
		page, err := c.Activities(t.Context(), api.ActivityQuery{})
		changes := page.ChangesOf("rollout/" + row.name)
		if len(changes) != 2 || fmt.Sprint(changes[0].Details()) != "[spec.paused: - → true]" {
			t.Errorf("node %d lists %+v (%v)", i, changes, err)
		}
	}
}
