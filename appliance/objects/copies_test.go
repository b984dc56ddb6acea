package objects_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// A cluster is a Kubernetes cluster whose only object is the Secret key.
type cluster struct {
	value  string // of the Secret; "" if there is none
	away   bool
	beside bool // the registry is no pod
	asked  []resource.Search
}

func (*cluster) Home() string  { return "home" }
func (c *cluster) InPod() bool { return !c.beside }

func (c *cluster) Find(_ context.Context, q resource.Search) resource.Found {
	c.asked = append(c.asked, q)
	found := resource.Found{At: resource.Place{Namespace: c.Home(), Name: q.Name}}
	switch {
	case c.away:
		return resource.Found{Problem: "it is away"}
	case q.Name == "key" && c.value != "":
		found.Doc = []byte(keyWith(c.value))
	}
	return found
}

func keyWith(value string) string {
	return `{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "key"}, "stringData": {"secret": "` + value + `"}}`
}

func inCluster(t *testing.T, c *cluster) *node {
	t.Helper()
	return newNode(t, func(cfg *objects.Config) { cfg.Kubernetes = c })
}

// nameKey applies an object that names the Secret, and returns the warnings.
func (n *node) nameKey() string {
	n.t.Helper()
	applied := n.apply(resource.WebhookKind, "ci", `{"url": "https://ci.example", "secretName": "key"}`)
	return strings.Join(applied.Warnings, "\n")
}

func (n *node) setKey(value string) error {
	_, err := n.Operator().ApplyObject(n.t.Context(), api.ApplyRequest{Document: keyWith(value)}, "")
	return err
}

// key returns the value that is in force, or "".
func (n *node) key() string {
	n.t.Helper()
	data, err := n.Secret("key")
	if !errors.Is(err, meta.ErrNotFound) {
		n.must(err)
	}
	return string(data["secret"])
}

// round runs a round of the leader, and returns the status of the Secret.
func (n *node) round() resource.ReferenceStatus {
	n.t.Helper()
	_, err := n.FollowReferences(n.t.Context(), nil)
	n.must(err)
	all, _, err := n.References()
	n.must(err)
	for _, s := range all {
		if s.Object == "secret/key" {
			return s
		}
	}
	return resource.ReferenceStatus{}
}

// A keyModel has the rules of the manual for one Secret.
type keyModel struct {
	there            *cluster
	named            bool
	value            string // in force
	copied, replaced bool
}

func (m *keyModel) followed() bool { return m.named && !m.there.away && m.there.value != "" }

func (m *keyModel) follow() {
	if m.followed() {
		m.replaced = m.replaced || !m.copied && m.value != "" && m.value != m.there.value
		m.value, m.copied = m.there.value, true
	}
}

// set is a change by a user of the registry. An empty value deletes the Secret.
func (m *keyModel) set(value string) error {
	switch {
	case value == "" && m.value == "":
		return meta.ErrNotFound
	case m.followed(), value != "" && m.named && m.copied && m.there.away:
		return api.ErrConflict
	}
	m.value, m.copied, m.replaced = value, false, false
	return nil
}

func (m *keyModel) state() resource.ReferenceState {
	switch {
	case !m.named:
		return ""
	case m.there.away:
		return resource.ReferenceUnreadable
	case m.followed():
		return resource.ReferenceFollowed
	case m.copied:
		return resource.ReferenceDeleted
	case m.value != "":
		return resource.ReferenceOwn
	}
	return resource.ReferenceMissing
}

// step makes one random change to the node and to the model, and returns an error if their results differ.
func (m *keyModel) step(n *node, r *rand.Rand) error {
	value := strconv.Itoa(r.IntN(3))
	var got, want error
	switch r.IntN(10) {
	case 0:
		m.there.value = value
	case 1:
		m.there.value = ""
	case 2:
		m.there.away = r.IntN(3) == 0
	case 3:
		got, want = n.setKey(value), m.set(value)
	case 4:
		got = n.Operator().DeleteObject(n.t.Context(), api.ObjectName{Kind: resource.SecretKind, Name: "key"}, "")
		want = m.set("")
	case 5:
		n.nameKey()
		m.named = true
		m.follow()
	case 6:
		n.apply(resource.WebhookKind, "ci", `{"url": "https://ci.example"}`)
		m.named = false
	case 7:
		n.start(n.Config)
	default:
		m.follow()
		if s := n.round(); s.State != m.state() || m.named && s.Replaced.IsZero() == m.replaced {
			return fmt.Errorf("status %+v, want %s", s, m.state())
		}
	}
	if !errors.Is(got, want) || n.key() != m.value {
		return fmt.Errorf("in force: %q; result: %w, want %w", n.key(), got, want)
	}
	return nil
}

func TestCopiesFollowTheModel(t *testing.T) {
	for seed := range uint64(4) {
		m := &keyModel{there: &cluster{}}
		n, r := inCluster(t, m.there), rand.New(rand.NewPCG(seed, 0))
		for step := range 300 {
			if err := m.step(n, r); err != nil {
				t.Fatalf("seed %d, step %d: %v; model %+v", seed, step, err, m)
			}
		}
	}
}

func TestAnApplyWarnsAboutItsReferences(t *testing.T) {
	there := &cluster{}
	n := inCluster(t, there)
	if got := n.nameKey(); !strings.Contains(got, "skerry secret create, or with kubectl --namespace home") {
		t.Errorf("without the Secret: %q", got)
	}
	n.must(n.setKey("own"))
	if got := n.nameKey(); got != "" {
		t.Errorf("with an own Secret: %q", got)
	}
	there.value = "other"
	if got := n.nameKey(); !strings.Contains(got, "home/key of the Kubernetes cluster has replaced") {
		t.Errorf("with both: %q", got)
	}
}

func TestARoundWithoutAChangeWritesNothing(t *testing.T) {
	there := &cluster{}
	n := inCluster(t, there)
	n.must(n.setKey("own"))
	n.nameKey()
	for _, *there = range []cluster{{}, {value: "other"}, {away: true}, {}} {
		n.round()
		before, _ := n.Meta.Position()
		s := n.round()
		if after, _ := n.Meta.Position(); after != before {
			t.Errorf("%s: %d commands", s.State, after-before)
		}
	}
}

func TestASecretThatIsTooLargeKeepsTheCopyInForce(t *testing.T) {
	there := &cluster{value: "small"}
	n := inCluster(t, there)
	n.nameKey()
	there.value = strings.Repeat("x", 900<<10)
	if s := n.round(); !strings.Contains(s.Problem, "correct Secret home/key") || n.key() != "small" {
		t.Errorf("%.300v", s)
	}
}

// Its kubeconfig may name any namespace, such as default, to which others can write.
func TestARegistryBesideTheClusterReadsNothingWithoutTheConfig(t *testing.T) {
	there := &cluster{value: "other", beside: true}
	n := inCluster(t, there)
	n.nameKey()
	n.must(n.setKey("own"))
	if s := n.round(); len(there.asked) > 0 || s.State != "" {
		t.Errorf("asked for %v; status %+v", there.asked, s)
	}
}

func TestTheClusterSecretIsNeverCopied(t *testing.T) {
	n := newNode(t, func(c *objects.Config) { c.Kubernetes, c.Settings.Peers.SecretName = &cluster{value: "x"}, "key" })
	n.nameKey()
	if s := n.round(); n.key() != "" || !strings.Contains(s.Problem, "never copied") {
		t.Errorf("%+v", s)
	}
}
