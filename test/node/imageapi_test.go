package node_test

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

// The API for image streams works without a cluster, and changes the same tags as a push.
func TestImageStreamsWithoutACluster(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	n.push("team/app", "v1", []byte("layer"))
	const streams = "/apis/image.openshift.io/v1/namespaces/team/imagestreams"
	const tags = "/apis/image.openshift.io/v1/namespaces/team/imagestreamtags"
	ask := func(status int, method, path, body, has string) {
		t.Helper()
		if answer := n.want(status, method, path, "application/json", []byte(body)); !strings.Contains(answer, has) {
			t.Errorf("%s %s: no %s in %s", method, path, has, answer)
		}
	}
	ask(200, "GET", streams, "", `"name":"app"`)
	tag := `{"metadata":{"name":"%s"},"tag":{"from":{"kind":"ImageStreamTag","name":"%s"}}}`
	ask(201, "PUT", tags+"/app:prod", fmt.Sprintf(tag, "app:prod", "app:v1"), `"name":"app:prod"`)
	ask(201, "PUT", tags+"/web:v1", fmt.Sprintf(tag, "web:v1", "app:v1"), `"name":"web:v1"`)
	n.want(http.StatusOK, "GET", "/v2/team/web/manifests/v1", "", nil)

	ask(422, "PUT", tags+"/app:x", fmt.Sprintf(tag, "app:x", "none:v1"), `Not found`)
	ask(200, "DELETE", tags+"/app:v1", "", "Success")
	ask(404, "GET", tags+"/app:v1", "", `"reason":"NotFound"`)
	n.want(http.StatusNotFound, "GET", "/v2/team/app/manifests/v1", "", nil)
	ask(200, "DELETE", streams+"/web", "", `"name":"web"`)
	n.want(http.StatusNotFound, "GET", "/v2/team/web/manifests/v1", "", nil)
	if deleted := n.want(200, "GET", "/apis/skerry.dev/v1/deleted", "", nil); !strings.Contains(deleted, `"team/web"`) {
		t.Errorf("team/web cannot be restored: %s", deleted)
	}
}

// An import uses the logins of this registry for the other one.
func TestImageStreamsImport(t *testing.T) {
	faketime.Parallel(t)
	far := start(t, appliance.Config{Data: t.TempDir()})
	d := far.putImage("org/app", "1", []byte("{}"), []byte("layer"))
	l := newProxy(t, far)
	n := start(t, appliance.Config{Data: t.TempDir()})
	n.apply("apiVersion: config.openshift.io/v1\nkind: Image\nmetadata: {name: cluster}\n" +
		"spec: {registrySources: {insecureRegistries: ['" + l.host + "']}}\n")
	const imports = "/apis/image.openshift.io/v1/namespaces/team/imagestreamimports"
	body := func(image string) []byte {
		return fmt.Appendf(nil, `{"metadata":{"name":"app"},"spec":{"import":true,"images":[{
			"from":{"kind":"DockerImage","name":"%s/%s"},"to":{"name":"v1"}}]}}`, l.host, image)
	}
	answer := n.want(201, "POST", imports, "application/json", body("org/app:1"))
	if !strings.Contains(answer, `"reason":"Unauthorized"`) {
		t.Errorf("without a login: %s", answer)
	}
	n.giveLogin(l.host, far.password)
	answer = n.want(201, "POST", imports, "application/json", body("org/app:1"))
	if !strings.Contains(answer, l.host+"/org/app@"+d.String()) {
		t.Errorf("no image in %s", answer)
	}
	n.want(http.StatusOK, "GET", "/v2/team/app/manifests/v1", "", nil)
}

// A role for one namespace shows and changes nothing in another one, and the same answer hides whether it has images.
func TestImageStreamsFollowTheRoles(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	n.push("mine/app", "v1", []byte("layer"))
	n.push("secret/app", "v1", []byte("secret"))
	robot := n.robot("robot", "registry-editor on mine")
	const api = "/apis/image.openshift.io/v1/"
	for _, all := range []string{"imagestreams", "imagestreamtags", "imagetags", "images"} {
		got := n.wantAs(200, robot, "GET", api+all, nil).body
		if strings.Contains(got, "secret") || !strings.Contains(got, "mine") {
			t.Errorf("list of %s: %s", all, got)
		}
	}
	answers := map[string]bool{}
	for _, namespace := range []string{"secret", "absent"} {
		path := api + "namespaces/" + namespace + "/imagestreams/app"
		answers[strings.ReplaceAll(n.wantAs(403, robot, "GET", path, nil).body, namespace, "")] = true
		n.wantAs(403, robot, "DELETE", path, nil)
	}
	if len(answers) != 1 {
		t.Errorf("the answers differ: %v", answers)
	}
	n.wantAs(200, robot, "DELETE", api+"namespaces/mine/imagestreams/app", nil)
	n.want(http.StatusOK, "GET", "/v2/secret/app/manifests/v1", "", nil)
}

// A watch that goes on while the user loses the role shows no further names.
func TestWatchesFollowTheRoles(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir()})
	n.push("mine/app", "v1", []byte("layer"))
	const path = "/apis/image.openshift.io/v1/imagestreams?watch=true&timeoutSeconds=2"
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, n.url+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+n.robot("robot", "registry-viewer on mine"))
	watch, err := n.over.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer watch.Body.Close()
	events := bufio.NewReader(watch.Body)
	if first, err := events.ReadString('\n'); err != nil || !strings.Contains(first, `"app"`) {
		t.Fatalf("first event %q (%v)", first, err)
	}
	gone := api.Grant{Role: "registry-viewer", Kind: meta.SubjectToken, Subject: "robot", On: "mine"}
	if err := n.client().Revoke(t.Context(), gone); err != nil {
		t.Fatal(err)
	}
	n.push("mine/new", "v1", []byte("layer"))
	if rest, err := io.ReadAll(events); err != nil || len(rest) > 0 {
		t.Errorf("without the role: %s (%v)", rest, err)
	}
}

// All nodes show the same image streams with the same versions, and a watch may continue on another node.
func TestImageStreamsAreTheSameOnAllNodes(t *testing.T) {
	faketime.Parallel(t)
	nodes, client, password := startThree(t)
	ask := func(node int, method, path, body string) *http.Response {
		t.Helper()
		url := "https://" + nodes[node].Addr().String() + "/apis/image.openshift.io/v1/namespaces/team/" + path
		req, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		req.SetBasicAuth("admin", password)
		req.Header.Set("Content-Type", "application/json")
		resp, err := client.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = resp.Body.Close() })
		if resp.StatusCode >= http.StatusBadRequest {
			t.Fatalf("%s %s: status %d", method, path, resp.StatusCode)
		}
		return resp
	}
	type object struct {
		Metadata struct{ Name, ResourceVersion string }
	}
	read := func(resp *http.Response) (o object) {
		t.Helper()
		if err := json.NewDecoder(resp.Body).Decode(&o); err != nil {
			t.Fatal(err)
		}
		return o
	}
	version := read(ask(0, "GET", "imagestreams", "")).Metadata.ResourceVersion
	ask(1, "POST", "imagestreams", `{"metadata":{"name":"app"}}`)
	agree := func() bool { // not before each node has begun its epoch
		first := read(ask(0, "GET", "imagestreams/app", ""))
		return first == read(ask(1, "GET", "imagestreams/app", "")) && first == read(ask(2, "GET", "imagestreams/app", ""))
	}
	patient, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if wait.Until(patient, agree); patient.Err() != nil {
		t.Error("the nodes do not agree on the version of the image stream")
	}
	var event struct {
		Type   string
		Object object
	}
	changes := ask(2, "GET", "imagestreams?watch=true&resourceVersion="+version, "")
	if err := json.NewDecoder(changes.Body).Decode(&event); err != nil || event.Type != "ADDED" ||
		event.Object.Metadata.Name != "app" {
		t.Errorf("event %+v, %v", event, err)
	}
}
