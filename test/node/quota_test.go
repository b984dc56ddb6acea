package node_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/test/faketime"
)

const quotaPath = "/apis/skerry.dev/v1/resourcequotas/team"

func TestAQuotaHoldsFromItsObjectToItsDeletion(t *testing.T) {
	faketime.Parallel(t)
	n := startWithMetrics(t, appliance.Config{})
	n.push("team/app", "v1", []byte("first"))
	size := len("first") + len(manifestOf([]byte("first")))
	n.quota(fmt.Sprintf("{storage: %d, openshift.io/image-tags: 2}", size+1))

	status, answer := n.putBlob("team/web", []byte("other"))
	if status != http.StatusCreated {
		t.Fatalf("a byte is left, but the blob gets status %d: %s", status, answer)
	}
	refused := func(tag string, want string) {
		t.Helper()
		answer := n.want(http.StatusForbidden, http.MethodPut, "/v2/team/web/manifests/"+tag, manifestType,
			manifestOf([]byte("other")))
		if !strings.Contains(answer, want) || !strings.Contains(answer, "ask ops@example.com") {
			t.Errorf("no %q in %s", want, answer)
		}
	}
	refused("v1", "exceeded quota team: ")
	refused("v1", "old revisions of tags count until an ImagePruner deletes them")
	n.want(http.StatusCreated, http.MethodPut, "/v2/team/app/manifests/v2", manifestType, manifestOf([]byte("first")))

	shown := n.want(http.StatusOK, http.MethodGet, quotaPath, "", nil)
	var object struct {
		Status struct {
			Used, Hard map[string]string
			Waiting    string
		}
	}
	if err := json.Unmarshal([]byte(shown), &object); err != nil {
		t.Fatal(err)
	}
	s := object.Status
	if s.Used["storage"] != fmt.Sprint(size) || s.Used["openshift.io/image-tags"] != "2" || s.Waiting != "" ||
		s.Hard["storage"] != fmt.Sprint(size+1) {
		t.Errorf("status %+v", s)
	}
	if a := n.apply(shown); a.Result != "unchanged" {
		t.Errorf("the exported object is %s: %v", a.Result, a.Changes)
	}
	for name, want := range map[string]int{"used_bytes": size, "hard_bytes": size + 1, "used_tags": 2, "hard_tags": 2} {
		if got := n.metric("skerry_quota_"+name, "quota", "team"); got != float64(want) {
			t.Errorf("skerry_quota_%s is %v, want %d", name, got, want)
		}
	}

	n.quota("{openshift.io/image-tags: 2}")
	refused("v1", "exceeded quota team: 2 of 2 tags used, 1 more needed")
	body := []byte(`{"kind": "ResourceQuota", "name": "team"}`)
	n.want(http.StatusOK, http.MethodPost, "/apis/skerry.dev/v1/objects/delete", "application/json", body)
	n.push("team/web", "v1", []byte("other"))
}

func TestALimitRangeHoldsFromItsObjectToItsDeletion(t *testing.T) {
	faketime.Parallel(t)
	n := startWithMetrics(t, appliance.Config{})
	const path = "/api/v1/namespaces/team/limitranges/core"
	for _, namespace := range []string{"other", "team"} { // they have the same name
		n.apply("apiVersion: v1\nkind: LimitRange\nmetadata: {name: core, namespace: " + namespace + "}\n" +
			"spec: {limits: [{type: openshift.io/Image, max: {storage: 5}}]}")
	}
	large := []byte("larger")
	if status, answer := n.putBlob("team/app", large); status != http.StatusCreated {
		t.Fatalf("push blob: status %d: %s", status, answer)
	}
	push := func(want int) {
		t.Helper()
		n.want(want, http.MethodPut, "/v2/team/app/manifests/v1", manifestType, manifestOf(large))
	}
	push(http.StatusForbidden)
	if shown := n.want(http.StatusOK, http.MethodGet, path, "", nil); strings.Contains(shown, "skerry.dev/waiting") {
		t.Errorf("not in force: %s", shown)
	}
	body := []byte(`{"kind": "LimitRange", "name": "team/core"}`)
	n.want(http.StatusOK, http.MethodPost, "/apis/skerry.dev/v1/objects/delete", "application/json", body)
	n.want(http.StatusNotFound, http.MethodGet, path, "", nil)
	push(http.StatusCreated)
}

// The leader puts quotas into force, whichever node has got them.
func TestAQuotaHoldsInTheWholeCluster(t *testing.T) {
	faketime.Parallel(t)
	all, client, password := startThree(t, func(int, *appliance.Config) {})
	at := func(i int) *node {
		return &node{t: t, url: "https://" + all[i%3].Addr().String(), password: password, over: client}
	}
	for i := range all {
		name := fmt.Sprint("team", i)
		at(i).apply("apiVersion: skerry.dev/v1\nkind: ResourceQuota\nmetadata: {name: " + name + "}\n" +
			"spec: {namespace: " + name + ", hard: {storage: 1}}")
		eventuallySlow(t, name+" is in force", func() bool {
			return !strings.Contains(at(i).want(http.StatusOK, http.MethodGet, "/apis/skerry.dev/v1/resourcequotas/"+name,
				"", nil), `"waiting"`)
		})
		content := []byte(name)
		if status, answer := at(i+1).putBlob(name+"/app", content); status != http.StatusCreated {
			t.Fatalf("push blob: status %d: %s", status, answer)
		}
		at(i+1).want(http.StatusForbidden, http.MethodPut, "/v2/"+name+"/app/manifests/v1", manifestType,
			manifestOf(content))
	}
}
