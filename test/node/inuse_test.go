package node_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/faketime"
)

// Others may still see the API server, and begin to run an old image.
func TestPruningWaitsForNewsOfTheCluster(t *testing.T) {
	faketime.Parallel(t)
	var away atomic.Bool
	cluster := faketime.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		answer := `{"kind": "List", "apiVersion": "v1", "metadata": {"resourceVersion": "7"}, "items": []}`
		switch {
		case away.Load():
			w.WriteHeader(http.StatusServiceUnavailable)
			answer = `{"kind": "Status", "apiVersion": "v1", "status": "Failure", "code": 503}`
		case r.Method == http.MethodPost:
			answer = `{"kind": "SelfSubjectAccessReview", "apiVersion": "authorization.k8s.io/v1", "status": {"allowed": true}}`
		case r.URL.Path == "/apis":
			answer = `{"kind": "APIGroupList", "apiVersion": "v1", "groups": [{"name": "apps"}, {"name": "batch"}]}`
		case strings.Contains(r.URL.Path, "openshift.io"):
			w.WriteHeader(http.StatusNotFound)
			answer = `{"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": "NotFound", "code": 404}`
		case r.URL.Query().Get("watch") != "":
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
			return
		}
		_, _ = io.WriteString(w, answer)
	}))
	atEnd(t, cluster.Close)
	_, node := startJoinable(t, appliance.Config{Node: "first", Kubeconfig: kubeconfig(t, cluster.URL)})
	becomes := func(what string, is func(error) bool) {
		t.Helper()
		var err error
		await.Within(40*time.Second).Showing(func() string { return fmt.Sprint(err) }).Until(t, what, func() bool {
			_, err = node.Prune(t.Context(), api.PruneRequest{})
			return is(err)
		})
	}
	prunes := func(err error) bool { return err == nil }
	becomes("all is known", prunes)
	away.Store(true)
	cluster.CloseClientConnections()
	becomes("there are no news", func(err error) bool {
		return err != nil && strings.Contains(err.Error(), "nothing is pruned")
	})
	if r, err := node.Collect(t.Context(), api.CollectRequest{}); err != nil || r.Unsure != "" {
		t.Errorf("collected without news: %+v, %v", r, err)
	}
	away.Store(false)
	becomes("there are news again", prunes)
}

// The node that leads is to know what runs for all. One that was given no kubeconfig would
// take its ignorance for peace.
func TestNothingIsPrunedWhereOnlyAnotherNodeHasAKubeconfig(t *testing.T) {
	faketime.Parallel(t)
	leader, first := startJoinable(t, appliance.Config{Node: "first"})
	if _, err := first.Prune(t.Context(), api.PruneRequest{}); err != nil {
		t.Fatalf("without any cluster: %v", err)
	}
	token, err := first.Invite(t.Context(), time.Now().Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	_, second := startJoinable(t, appliance.Config{
		Node: "second", Join: leader.Addr().String(), Token: token, Kubeconfig: kubeconfig(t, unreachableURL(t)),
	})
	const want = "second has a kubeconfig, and first, which leads, has none"
	says := func(what string, ask func() string) { // they hear of each other within seconds
		t.Helper()
		await.Within(20*time.Second).Showing(ask).Until(t, what, func() bool { return strings.Contains(ask(), want) })
	}
	prune := func(c *api.Client) string {
		_, err := c.Prune(t.Context(), api.PruneRequest{})
		return fmt.Sprint(err)
	}
	says("pruned by the second", func() string { return prune(second) })
	says("pruned by the first", func() string { return prune(first) })
	says("collected", func() string {
		r, err := first.Collect(t.Context(), api.CollectRequest{})
		return fmt.Sprint(r.Unsure, err)
	})
	says("status", func() string {
		s, err := second.Status(t.Context())
		if err != nil || s.Kubernetes == nil {
			t.Fatal(err, s.Kubernetes)
		}
		return s.Kubernetes.InUseError
	})
}
