package kube

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"k8s.io/client-go/rest"
)

// setServer serves the StatefulSet reg/skerry and the given volume claims. It sends each patch to the channel.
func setServer(t *testing.T, metadata string, claims map[string]string) (*Cluster, *Set, chan string) {
	t.Helper()
	patches := make(chan string, 1)
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		claim, found := claims[strings.TrimPrefix(r.URL.Path, "/api/v1/namespaces/reg/persistentvolumeclaims/")]
		switch {
		case r.Method == http.MethodPatch:
			b, _ := io.ReadAll(r.Body)
			patches <- string(b)
		case r.URL.Path == "/apis/apps/v1/namespaces/reg/statefulsets/skerry":
			_, _ = fmt.Fprintf(w, `{"metadata": {"resourceVersion": "7", %s}, "spec": {"replicas": 1, "serviceName": "nodes",
				"selector": {"matchLabels": {"a": "b"}}, "volumeClaimTemplates": [{"metadata": {"name": "data"}}],
				"updateStrategy": {"rollingUpdate": {"partition": 1}}}, "status": {"updateRevision": "new"}}`, metadata)
		case r.URL.Path == "/api/v1/namespaces/reg/pods" && r.FormValue("labelSelector") == "a=b":
			_, _ = io.WriteString(w, `{"items": [
				{"metadata": {"name": "skerry-0", "labels": {"skerry.dev/hold": "all"}}, "status": {"podIP": "192.0.2.1",
					"conditions": [{"type": "Ready", "status": "True"}]}},
				{"metadata": {"name": "skerry-1", "labels": {"controller-revision-hash": "new"},
					"deletionTimestamp": "2020-01-01T00:00:00Z"}, "spec": {"nodeName": "m1"}, "status": {"podIP": "192.0.2.2",
					"conditions": [{"type": "Ready", "status": "False"}]}},
				{"metadata": {"name": "skerry-2"}, "status": {"phase": "Pending",
					"conditions": [{"type": "PodScheduled", "status": "False"}]}},
				{"metadata": {"name": "skerry-3"}, "status": {"phase": "Failed", "podIP": "192.0.2.3"}},
				{"metadata": {"name": "skerry-backup"}, "status": {"podIP": "192.0.2.4"}}]}`)
		case found:
			_, _ = fmt.Fprintf(w, `{"metadata": %s}`, cmp.Or(claim, "{}"))
		default:
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(api.Close)
	client, err := newClient(&rest.Config{Host: api.URL})
	if err != nil {
		t.Fatal(err)
	}
	c, s := &Cluster{client: client}, &Set{Namespace: "reg", Name: "skerry"}
	if err := c.readSet(t.Context(), s); err != nil {
		t.Fatal(err)
	}
	return c, s, patches
}

func TestASetResolvesTheNamesOfItsPods(t *testing.T) {
	_, s, _ := setServer(t, `"generation": 1`, nil)
	want := []SetPod{
		{Name: "skerry-0", IP: "192.0.2.1", Ready: true, Hold: "all"},
		{Name: "skerry-1", IP: "192.0.2.2", Machine: "m1", Terminating: true},
		{Name: "skerry-2", Outdated: true, Unschedulable: true},
	}
	if !slices.Equal(s.Pods, want) {
		t.Errorf("pods %v, want %v", s.Pods, want)
	}
	for host, want := range map[string]string{
		"nodes": "192.0.2.1 192.0.2.2", "nodes.reg.svc": "192.0.2.1 192.0.2.2",
		"skerry-1.nodes": "192.0.2.2", "skerry-1.nodes.reg": "192.0.2.2",
		"skerry-1.nodes.reg.svc.cluster.local.": "192.0.2.2",

		"skerry-2.nodes": "", "skerry-3.nodes": "", "skerry-1": "", "skerry-1.nodes.other.svc": "", "nodes.reg.example": "",
	} {
		if got := strings.Join(s.Lookup(host), " "); got != want {
			t.Errorf("%s: %q, want %q", host, got, want)
		}
	}
}

func TestASetIsFreshUntilItsPodsAreCounted(t *testing.T) {
	for metadata, want := range map[string]bool{
		`"generation": 1`: true, `"generation": 2`: false,
		`"generation": 1, "annotations": {"skerry.dev/replicas": "chart"}`: false,
	} {
		if _, s, _ := setServer(t, metadata, nil); s.Fresh != want {
			t.Errorf("%s: fresh is %v", metadata, s.Fresh)
		}
	}
}

func TestASetResumesOnlyWithAllItsClaims(t *testing.T) {
	for want, claims := range map[string]map[string]string{
		`{"metadata": {"resourceVersion": "7"}, "spec": {"replicas": 3}}`: {"data-skerry-1": "", "data-skerry-2": ""},

		"find the volume claim data-skerry-2": {"data-skerry-1": ""},
		"data-skerry-1 is being deleted": {
			"data-skerry-1": `{"deletionTimestamp": "2020-01-01T00:00:00Z"}`, "data-skerry-2": "",
		},
	} {
		c, s, patches := setServer(t, `"generation": 1`, claims)
		got := fmt.Sprint(c.Resume(t.Context(), s, 3))
		if len(patches) > 0 {
			got = <-patches
		}
		if !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
