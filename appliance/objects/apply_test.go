package objects_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

func TestAnApplyReportsItsResult(t *testing.T) {
	n := newNode(t)
	for _, c := range []struct{ spec, want string }{
		{`{}`, "created"}, {`{}`, "unchanged"}, {`{"offline": true}`, "configured"},
	} {
		before := n.Meta.ResourceGeneration()
		got := n.apply(resource.UpstreamKind, "quay.example", c.spec)
		if stored := n.Meta.ResourceGeneration() != before; got.Result != c.want || stored == (c.want == "unchanged") {
			t.Errorf("%s: %s, stored: %t; want %s", c.spec, got.Result, stored, c.want)
		}
	}
	if u, _ := n.Effective().Upstreams.Get("quay.example"); !u.Offline {
		t.Error("the last change is not in force")
	}
}

func TestARefusedApplyAndADryRunStoreNothing(t *testing.T) {
	n := newNode(t)
	n.apply(resource.ZoneKind, "east", "{}")
	before := n.Meta.ResourceGeneration()
	change := object(resource.ZoneKind, "east", `{"link": {"monthlyBytes": "1Gi"}}`)
	stale := strings.Replace(change, `"name"`, `"resourceVersion": "1", "name"`, 1)
	idle := object(resource.WebhookKind, "a",
		`{"url": "https://a.example", "format": "Distribution", "events": ["Degraded"]}`)
	for _, c := range []struct {
		q    api.ApplyRequest
		want error
	}{
		{api.ApplyRequest{Document: change, DryRun: true}, nil},
		{api.ApplyRequest{Document: stale}, meta.ErrConflict},
		{api.ApplyRequest{Document: object(resource.ZoneKind, "east", `{"lnk": {}}`)}, api.ErrInvalid},
		{api.ApplyRequest{Document: idle}, api.ErrInvalid},
	} {
		if _, err := n.Operator().ApplyObject(t.Context(), c.q, ""); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", c.q.Document, err, c.want)
		}
	}
	if n.Meta.ResourceGeneration() != before || n.ZoneLink("East").Monthly != 0 {
		t.Error("an object was changed")
	}
}

func TestAnUnmanagedConfigKeepsTheLastOneInForce(t *testing.T) {
	n := newNode(t)
	n.apply(resource.ConfigKind, resource.SingleName, `{"managementState": "Managed", "readOnly": true}`)
	n.apply(resource.ConfigKind, resource.SingleName, `{"managementState": "Unmanaged"}`)
	n.start(n.Config)
	if !n.ReadOnly() {
		t.Error("the unmanaged Config is in force")
	}
	n.apply(resource.ConfigKind, resource.SingleName, `{"managementState": "Managed"}`)
	if n.ReadOnly() {
		t.Error("the old Config is still in force")
	}
}

func TestADeletedConfigIsReplacedByTheDefault(t *testing.T) {
	n := newNode(t)
	n.apply(resource.ConfigKind, resource.SingleName, `{"managementState": "Removed"}`)
	if err := n.NotRemoved(); !errors.Is(err, objects.ErrRemoved) {
		t.Errorf("%v, want ErrRemoved", err)
	}
	n.delete(resource.ConfigKind, resource.SingleName)
	n.must(n.NotRemoved())
	_, err := n.Meta.Resource(resource.ConfigKind, "", resource.SingleName)
	n.must(err)
}

func TestTheDefaultPrunerIsSuspendedEverywhere(t *testing.T) {
	for kubernetes, there := range map[bool]objects.Kubernetes{false: nil, true: &cluster{}} {
		n := newNode(t, func(c *objects.Config) { c.Kubernetes = there })
		if p, err := n.Pruner(); err != nil || !p.Suspend {
			t.Errorf("Kubernetes: %t, suspended: %t (%v)", kubernetes, p.Suspend, err)
		}
	}
}

func TestObjectsOfKubernetesCannotBeChangedHere(t *testing.T) {
	n := newNode(t, func(c *objects.Config) { c.Kubernetes = &cluster{} })
	_, err := n.Meta.PutResource(t.Context(), meta.Resource{
		Kind: string(objects.ClusterObjectsKind), Name: resource.SingleName, Doc: []byte(`{"kinds": ["Config"]}`),
	})
	n.must(err)
	q := api.ApplyRequest{Document: object(resource.ConfigKind, resource.SingleName, "{}")}
	if _, err := n.Operator().ApplyObject(t.Context(), q, ""); !errors.Is(err, api.ErrConflict) {
		t.Errorf("%v, want ErrConflict", err)
	}
	n.apply(resource.ZoneKind, "east", "{}")
}

func TestOnlyRevealShowsSecretValues(t *testing.T) {
	n := newNode(t)
	applied := n.apply(resource.ConfigKind, resource.SingleName, `{"httpSecret": "swordfish"}`)
	shown, err := n.Operator().Object(t.Context(), resource.ConfigKind, resource.SingleName)
	n.must(err)
	if all := string(shown) + string(applied.Document) + n.messages.String(); strings.Contains(all, "swordfish") {
		t.Errorf("the secret is in %s", all)
	}
	name := api.ObjectName{Kind: resource.ConfigKind, Name: resource.SingleName}
	shown, err = n.Operator().Reveal(t.Context(), name, "ann")
	if err != nil || !strings.Contains(string(shown), "swordfish") {
		t.Errorf("revealed %s (%v)", shown, err)
	}
}

func TestAConditionKeepsItsTimeOverARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		began := time.Now()
		<-time.After(time.Hour)
		n.apply(resource.ConfigKind, resource.SingleName, `{"managementState": "Removed"}`)
		<-time.After(time.Hour)
		n.start(n.Config)
		all, err := n.Conditions()
		n.must(err)
		for kind, want := range map[string]time.Time{"Available": began, "Removed": began.Add(time.Hour)} {
			i := slices.IndexFunc(all, func(c resource.Condition) bool { return c.Type == kind })
			if i < 0 || !all[i].Since.Equal(want) {
				t.Errorf("%s: want the time %v in %+v", kind, want, all)
			}
		}
	})
}

func TestTheNamesOfTheRegistry(t *testing.T) {
	n := newNode(t)
	n.apply(resource.ImageKind, resource.SingleName, `{"externalRegistryHostnames": ["registry.example"]}`)
	for host, want := range map[string]bool{
		"localhost:5000": true, "one:5000": true, "Registry.example": true, "localhost": false, "quay.example": false,
	} {
		if got := n.Ours(host); got != want {
			t.Errorf("%s is ours: %t", host, got)
		}
	}
	if got := n.ImageHost(); got != "registry.example" {
		t.Errorf("images begin with %s", got)
	}
}
