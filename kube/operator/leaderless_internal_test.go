package operator

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/kube/resource"
)

// A configServer is an API server with one Config. It refuses changes of an outdated version.
type configServer struct {
	t       *testing.T
	cluster *kube.Cluster

	mu     sync.Mutex // guards the following fields
	config unstructured.Unstructured
	writes int // of the status
	events []string
}

// statusWith returns a Config whose condition Degraded has this reason. The reason "" means that all is well.
func statusWith(ready int, reason string) []byte {
	degraded := map[bool]string{true: "True", false: "False"}[reason != ""]
	return fmt.Appendf(nil, `{"apiVersion": "imageregistry.operator.openshift.io/v1", "kind": "Config",
		"metadata": {"name": "cluster", "resourceVersion": "1", "generation": 9},
		"status": {"observedGeneration": %d, "readyReplicas": %[1]d, "conditions": [
			{"type": "Degraded", "status": %q, "reason": %q, "lastTransitionTime": "2026-01-01T00:00:00Z"}]}}`,
		ready, degraded, reason)
}

func newConfigServer(t *testing.T) *configServer {
	t.Helper()
	s := &configServer{t: t}
	s.must(s.config.UnmarshalJSON(statusWith(3, "")))
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	file := filepath.Join(t.TempDir(), "kubeconfig")
	s.must(os.WriteFile(file, fmt.Appendf(nil, `{"apiVersion": "v1", "kind": "Config", "current-context": "a",
		"contexts": [{"name": "a", "context": {"cluster": "a"}}],
		"clusters": [{"name": "a", "cluster": {"server": %q}}]}`, server.URL), 0o600))
	var err error
	s.cluster, err = kube.Find(kube.Config{Kubeconfig: file})
	s.must(err)
	var running sync.WaitGroup
	running.Go(func() { _ = s.cluster.Run(t.Context()) }) // it returns nil when the test ends
	t.Cleanup(running.Wait)
	wait.Until(t.Context(), func() bool { return s.cluster.Serves(configs().group) })
	return s
}

func (s *configServer) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *configServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	body, _ := io.ReadAll(r.Body) // a broken request is refused below
	w.Header().Set("Content-Type", "application/json")
	switch path := r.URL.Path; {
	case path == "/apis":
		_, _ = fmt.Fprintf(w, `{"groups": [{"name": "apps"}, {"name": %q}]}`, configs().group)
	case strings.HasSuffix(path, "/selfsubjectaccessreviews"):
		_, _ = io.WriteString(w, `{"status": {"allowed": true}}`)
	case strings.Contains(path, "/events/"):
		s.events = append(s.events, string(body))
		_, _ = w.Write(body)
	case !strings.Contains(path, "/configs/cluster"):
		w.WriteHeader(http.StatusNotFound)
	case r.Method != http.MethodGet && !s.change(r.Method, body):
		w.WriteHeader(http.StatusConflict)
	default:
		_ = json.NewEncoder(w).Encode(&s.config) // the client notices a failure
	}
}

// change applies a new status, or a patch of questionNote. It reports whether the change was for the present version.
func (s *configServer) change(method string, body []byte) bool {
	var next unstructured.Unstructured
	if json.Unmarshal(body, &next.Object) != nil || next.GetResourceVersion() != s.config.GetResourceVersion() {
		return false
	}
	if method == http.MethodPut {
		s.config.Object["status"] = next.Object["status"]
		s.writes++
	} else {
		question, _, _ := unstructured.NestedString(next.Object, "metadata", "annotations", questionNote)
		s.config.SetAnnotations(map[string]string{questionNote: question})
	}
	version, _ := strconv.Atoi(s.config.GetResourceVersion())
	s.config.SetResourceVersion(strconv.Itoa(version + 1))
	return true
}

// want fails the test unless the status has these values, and was written so many times.
func (s *configServer) want(ready int, reason string, writes int) {
	s.t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	status, err := json.Marshal(s.config.Object["status"])
	for _, part := range []string{
		fmt.Sprintf(`"readyReplicas":%d`, ready), fmt.Sprintf(`"reason":%q`, reason), `"observedGeneration":3`,
	} {
		if err != nil || !strings.Contains(string(status), part) || s.writes != writes {
			s.t.Fatalf("after %d writes the status is %s (%v); want %s after %d", s.writes, status, err, part, writes)
		}
	}
}

// A fullRegistry has a fixed status, and cannot store objects.
type fullRegistry struct {
	Registry
	status []byte
}

func (r fullRegistry) Status(resource.Kind) ([]byte, error)       { return r.status, nil }
func (fullRegistry) Object(resource.Kind, string) ([]byte, error) { return nil, ErrNotStored }
func (fullRegistry) Follow(
	context.Context, []resource.Reference,
) (map[resource.Reference]resource.ReferenceStatus, error) {
	return nil, ErrNotStored
}

func (fullRegistry) Take(context.Context, []byte) (string, error) { return "", ErrNotStored }

// node returns the operator of a node that computes this status.
func (s *configServer) node(ready int, reason string) *Operator {
	return New(Config{
		Cluster: s.cluster, Registry: fullRegistry{status: statusWith(ready, reason)}, Log: slog.New(slog.DiscardHandler),
	})
}

// rounds lets nodes without a leader run some rounds. If leader is not nil, it runs a round after each of them.
func (s *configServer) rounds(n int, leader *Operator, nodes ...*leaderlessReporter) {
	s.t.Helper()
	for range n {
		for _, d := range nodes {
			s.must(d.round(s.t.Context()))
		}
		if leader == nil {
			continue
		}
		if _, err := leader.runRound(s.t.Context()); !errors.Is(err, ErrNotStored) {
			s.t.Fatalf("the round of the leader: %v", err)
		}
	}
}

func TestANodeWithoutALeaderWritesItsHealthAndAnEvent(t *testing.T) {
	s := newConfigServer(t)
	last := &leaderlessReporter{Operator: s.node(1, "NoQuorum")}
	s.rounds(answerRounds, nil, last)
	s.want(3, "", 0)
	s.rounds(20, nil, last)
	s.want(1, "NoQuorum", 1)
	if len(s.events) != 1 || !strings.Contains(s.events[0], `"reason":"NoQuorum"`) || asks(&s.config) {
		t.Errorf("events %q, annotations %v", s.events, s.config.GetAnnotations())
	}
}

func TestALeaderThatCannotStoreObjectsWritesItsHealth(t *testing.T) {
	s := newConfigServer(t)
	s.rounds(3, s.node(3, "WritesRefused"))
	s.want(3, "WritesRefused", 1)
}

func TestANodeThatIsCutOffLeavesTheStatusToTheLeader(t *testing.T) {
	s := newConfigServer(t)
	leader, cut := s.node(2, "NodesAway"), &leaderlessReporter{Operator: s.node(1, "NoQuorum")}
	s.rounds(30, leader, cut)
	s.want(2, "NodesAway", 1)
	if len(s.events) > 0 {
		t.Errorf("events %q", s.events)
	}
	s.rounds(quietRounds+answerRounds+2, nil, cut) // the leader is gone
	s.want(1, "NoQuorum", 2)
	s.rounds(30, leader, cut) // and back, behind the cut
	s.want(2, "NodesAway", 3)
}

func TestOnlyOneOfSeveralNodesWithoutALeaderWrites(t *testing.T) {
	s := newConfigServer(t)
	first := &leaderlessReporter{Operator: s.node(1, "NoQuorum")}
	second := &leaderlessReporter{Operator: s.node(2, "NoQuorum")}
	s.rounds(30, nil, first, second)
	s.want(1, "NoQuorum", 1)
	s.rounds(quietRounds+answerRounds+2, nil, second)
	s.want(2, "NoQuorum", 2)
}
