package standby_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/kube/standby"
)

// These are selectors of the Service, and labels of pods.
const (
	both     = `{"docker-registry": "default"}`
	pinned   = `{"docker-registry": "default", "pod-template-hash": "7c9"}`
	switched = `{"docker-registry": "default", "app.kubernetes.io/name": "skerry"}`
	merged   = `{"docker-registry": "default", "app.kubernetes.io/name": "skerry", "pod-template-hash": "7c9"}`
)

// A state is the model of a cluster. test/kube has the real API server.
type state struct {
	selector           string
	old, fence         bool
	namedPort, unready bool
	oldRoles           bool
	failure            int // the status of all responses, unless it is 0
}

func (s state) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	const list = `{"apiVersion": "v1", "kind": "AnyList", "items": [%s]}`
	body := ""
	switch name := path.Base(r.URL.Path); {
	case s.failure != 0:
		w.WriteHeader(s.failure)
	case name == "services":
		port := map[bool]string{false: "5000", true: `"registry"`}[s.namedPort]
		body = fmt.Sprintf(list, `{"metadata": {"labels": `+switched+`},
			"spec": {"selector": `+s.selector+`, "ports": [{"targetPort": `+port+`}]}}`)
	case name == "endpointslices" && s.oldRoles:
		w.WriteHeader(http.StatusForbidden)
	case name == "endpointslices":
		body = fmt.Sprintf(list, fmt.Sprintf(`{"ports": null, "endpoints": [{"conditions": {"ready": true}}]},
			{"ports": [{"port": 5000}], "endpoints": [{"conditions": {"ready": %v}}]}`, !s.unready))
	case name == "pods":
		body = fmt.Sprintf(list, `{"metadata": {"name": "image-registry-0", "labels": `+switched+`}},
			{"metadata": {"name": "image-registry-7c9-evicted", "labels": `+pinned+`}, "status": {"phase": "Failed"}},
			{"metadata": {"name": "image-registry-7c9-x", "labels": `+pinned+`}}`)
	case name == "image-registry" && s.old, name == "migration.skerry.dev" && s.fence:
		body = `{"apiVersion": "v1", "kind": "Any", "spec": {"paused": true}}`
	default:
		w.WriteHeader(http.StatusNotFound)
	}
	_, _ = w.Write([]byte(body))
}

func (s state) standby() bool { return s.old && (s.selector == pinned || s.selector == merged) }

// want returns the only problem of a state, and a part of its text.
func (s state) want() (problem.Reason, string) {
	switch {
	case s.selector == merged, s.selector == pinned && !s.old:
		return problem.ServiceMisdirected, "selects no pod"
	case s.selector == both && s.old:
		return problem.ServiceMisdirected, "pod-template-hash=7c9"
	case s.selector == pinned && s.namedPort:
		return problem.ServiceMisdirected, `"targetPort": 5000`
	case s.old && s.unready:
		return problem.ServiceMisdirected, "no ready pod"
	case s.selector == pinned && s.fence:
		return problem.PushesPaused, "rsync image-registry-7c9-x:"
	case s.selector == pinned:
		return problem.Standby, "create route"
	case s.old:
		return problem.MigrationUnfinished, "skerry kube check && oc -n openshift-image-registry delete"
	case s.fence:
		return problem.MigrationLeftovers, "migration.skerry.dev"
	}
	return "", ""
}

// watch returns the Watch of a pod in a cluster whose state the test sets.
func watch(t *testing.T) (*standby.Watch, *atomic.Pointer[state]) {
	t.Helper()
	now := new(atomic.Pointer[state])
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		now.Load().ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	file := filepath.Join(t.TempDir(), "kubeconfig")
	config := fmt.Appendf(nil, `{"current-context": "a", "contexts": [{"name": "a", "context": {"cluster": "a"}}],
		"clusters": [{"name": "a", "cluster": {"server": %q, "insecure-skip-tls-verify": true}}]}`, server.URL)
	if err := os.WriteFile(file, config, 0o600); err != nil {
		t.Fatal(err)
	}
	cluster, err := kube.Find(kube.Config{Kubeconfig: file})
	if err != nil {
		t.Fatal(err)
	}
	return standby.New(cluster, kube.Name{Namespace: "openshift-image-registry", Name: "image-registry-0"}), now
}

func TestRandomStepsAndOutages(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	w, cluster := watch(t)
	var known state
	for range 150 {
		s := state{
			selector: []string{both, pinned, switched, merged}[random.IntN(4)],
			old:      random.IntN(3) > 0, fence: random.IntN(2) == 0,
			namedPort: random.IntN(4) == 0, unready: random.IntN(4) == 0,
			failure: []int{0, 0, 0, http.StatusBadRequest}[random.IntN(4)],
		}
		cluster.Store(&s)
		if _, err := w.Read(t.Context()); (err != nil) != (s.failure != 0) {
			t.Fatalf("%+v: %v", s, err)
		}
		reason, text := s.want()
		if s.failure == 0 {
			known = s
		} else if reason, text = known.want(); reason != "" || known == (state{}) {
			reason, text = problem.MigrationAtRisk, "cannot check"
		}
		if w.Active() != known.standby() {
			t.Fatalf("%+v after %+v: standby is %v", s, known, w.Active())
		}
		got := append(w.Problems(), problem.Problem{})[0]
		if got.Reason != reason || !strings.Contains(got.Text, text) {
			t.Fatalf("%+v after %+v: got %+v, want %s with %q", s, known, got, reason, text)
		}
	}
}

func TestOnlyAStandbyNeedsTheCluster(t *testing.T) {
	w, cluster := watch(t)
	for _, step := range []struct {
		state
		want string
	}{
		{state{failure: http.StatusBadRequest}, "unknown"},
		{state{selector: pinned, old: true}, "standby"},
		{state{failure: http.StatusForbidden}, "unknown"}, // as during an abort
		{state{selector: switched, old: true}, "serving"},
		{state{failure: http.StatusBadRequest}, "serving"},
	} {
		cluster.Store(&step.state)
		got := "serving"
		if err := w.Check(t.Context()); errors.Is(err, standby.ErrStandby) {
			got = "standby"
		} else if err != nil {
			got = "unknown"
		}
		if got != step.want {
			t.Fatalf("%+v: got %s", step, got)
		}
	}
}

func TestAnUpgradeWithOlderManifestsStartsNoStandby(t *testing.T) {
	w, cluster := watch(t)
	cluster.Store(&state{failure: http.StatusForbidden})
	if err := w.Check(t.Context()); err != nil || len(w.Problems()) > 0 {
		t.Errorf("got %v and %v", err, w.Problems())
	}
}

func TestOlderManifestsDoNotHideTheFence(t *testing.T) {
	w, cluster := watch(t)
	cluster.Store(&state{selector: pinned, old: true, fence: true, oldRoles: true})
	if _, err := w.Read(t.Context()); err != nil {
		t.Fatal(err)
	}

	got := w.Problems()
	if len(got) != 2 || !strings.Contains(got[0].Text, "apply the manifests") || got[1].Reason != problem.PushesPaused {
		t.Errorf("got %+v", got)
	}
}

func TestOtherInstallationsHaveNoStandby(t *testing.T) {
	for _, pod := range []kube.Name{
		{}, {Namespace: "skerry", Name: "image-registry-0"}, {Namespace: "openshift-image-registry", Name: "skerry-0"},
	} {
		if w := standby.New(nil, pod); w.Check(t.Context()) != nil || w.Active() || w.Problems() != nil {
			t.Errorf("the pod %s follows a migration", pod)
		}
	}
}
