package node_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/faketime"
)

// wantRequested checks the names in the list of requested images, and returns its file.
func (n *node) wantRequested(want ...string) string {
	n.t.Helper()
	r, err := n.client().Ready(n.t.Context(), api.ReadyRequest{Requested: true})
	n.noError(err)
	var got []string
	for _, m := range r.Missing {
		got = append(got, m.Name)
	}
	if slices.Sort(got); !slices.Equal(got, want) || len(r.Problems) > 0 {
		n.t.Fatalf("requested: %q with %q, want %q", got, r.Problems, want)
	}
	return string(r.RequestsFile())
}

// noteOf returns the text of a note in the status, or "".
func (n *node) noteOf(reason problem.Reason) string {
	n.t.Helper()
	s, err := n.client().Status(n.t.Context())
	n.noError(err)
	for _, p := range s.Problems {
		if p.Reason == reason && p.Level == problem.Note {
			return p.Text
		}
	}
	return ""
}

func TestOnlyNeedsAreRequests(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	machine := n.robot("machine", "system:image-puller on quay.io", "system:image-puller on docker.io",
		"system:image-puller on library")
	pusher := n.robot("ci", "system:image-pusher on team")
	left := imageOfBlob([]byte("arm")).On("arm64")
	n.pushImage("quay.io/app", "amd64", imageOfBlob([]byte("amd")))
	n.putManifest("quay.io/app", "1", ocitest.Index(imageOfBlob([]byte("amd")).On("amd64"), left))
	n.push("docker.io/library/debian", "12", []byte("debian"))

	n.wantAs(404, pusher, "HEAD", "/v2/team/app/manifests/1", nil)
	n.wantAs(403, machine, "GET", "/v2/other.test/app/manifests/1", nil)
	n.wantAs(401, "", "HEAD", "/v2/app/manifests/2?ns=quay.io", nil)
	n.wantAs(404, machine, "GET", "/v2/quay.io/app/manifests/sha256-"+left.Digest.Encoded()+".sig", nil)
	n.wantAs(404, machine, "GET", "/v2/quay.io/app/manifests/sha256-"+left.Digest.Encoded(), nil)
	n.wantAs(404, machine, "GET", "/v2/quay.io/app/manifests/"+left.Digest.Encoded(), nil)
	n.wantAs(404, machine, "HEAD", "/v2/library/debian/manifests/12", nil)
	n.wantAs(200, machine, "GET", "/v2/library/debian/manifests/12", nil)
	n.want(404, "DELETE", "/v2/quay.io/app/manifests/2", "", nil)
	n.wantRequested()

	unknown := digestOf([]byte("unknown"))
	n.wantAs(404, machine, "HEAD", "/v2/app/manifests/2?ns=quay.io", nil)
	n.wantAs(404, machine, "GET", "/v2/quay.io/app/manifests/2", nil)
	n.wantAs(404, machine, "GET", "/v2/app/manifests/"+left.Digest.String()+"?ns=quay.io", nil)
	n.wantAs(404, machine, "HEAD", "/v2/acme/tool/manifests/"+unknown+"?ns=vendor.test:8443", nil)
	n.wantAs(403, machine, "HEAD", "/v2/pause/manifests/"+unknown+"?ns=k8s.test", nil) // for its plain name
	n.wantAs(404, pusher, "GET", "/v2/team/app/manifests/1", nil)
	n.wantAs(403, machine, "GET", "/v2/nginx/manifests/1", nil) // for the short name
	file := n.wantRequested("/nginx:1", "/team/app:1", "k8s.test/pause@"+unknown, "quay.io/app:2",
		"quay.io/app@"+left.Digest.String(), "vendor.test:8443/acme/tool@"+unknown)
	if !strings.Contains(file, "a platform of the tag 1") || strings.Contains(file, "no login") {
		t.Errorf("the file lacks the platform or an account:\n%s", file)
	}
	if note := n.noteOf(problem.ImagesRequested); !strings.Contains(note, ": 6.") || strings.Contains(note, "app") {
		t.Errorf("the note is %q", note)
	}
}

func TestARequestDoesNotReturnWhenItsImageIsDeletedForGood(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	const pull = "/v2/app/manifests/1?ns=quay.io"
	n.want(404, "GET", pull, "", nil)
	image := n.pushImage("quay.io/app", "1", imageOfBlob([]byte("app")))
	n.want(202, "DELETE", "/v2/quay.io/app/manifests/"+image.Digest.String(), "", nil)
	n.collectNow(false)
	n.wantRequested()

	n.want(404, "GET", pull, "", nil)
	n.wantRequested("quay.io/app:1")
}

func TestADismissedRequestWithAWrongLoginReturns(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	for range 2 {
		n.wantAs(404, "wrong", "HEAD", "/v2/app/manifests/1?ns=vendor.test", nil)
		if file := n.wantRequested("vendor.test/app:1"); !strings.Contains(file, "no login") {
			t.Errorf("a wrong login counts as an account:\n%s", file)
		}
		_, err := n.client().DismissRequests(t.Context(), "vendor.test/app:1")
		n.noError(err)
	}
}

func TestOnlyAdministratorsSeeRequests(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	machine, owner := n.robot("machine", "system:image-puller on team"), n.robot("owner", "registry-admin on team")
	n.awaitTokens()
	n.wantAs(404, machine, "GET", "/v2/team/wanted/manifests/1", nil)

	const activities = api.Prefix + "/activities"
	if list := n.want(200, "GET", activities, "", nil); !strings.Contains(list, "team/wanted") {
		t.Errorf("the activities lack the pull: %s", list)
	}
	for name, token := range map[string]string{"machine": machine, "owner": owner} {
		if list := n.wantAs(200, token, "GET", activities, nil).body; strings.Contains(list, "wanted") {
			t.Errorf("a token sees the pull: %s", list)
		}
		client := api.Client{HTTP: n.over, Base: n.url, User: name, Password: token}
		_, err := client.Ready(t.Context(), api.ReadyRequest{Requested: true})
		wantStatus(t, http.StatusForbidden, err)
		_, err = client.DismissRequests(t.Context(), "*")
		wantStatus(t, http.StatusForbidden, err)
	}
	n.wantRequested("/team/wanted:1")
}

func TestACacheListsWhatItsUpstreamWasNotAskedFor(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startCache(t, "")
	far.push("org/app", "1", []byte("app"))
	near.want(404, "GET", "/v2/plant/org/app/manifests/typo", "", nil)
	near.wantRequested()

	near.upstream(l, "offline: true")
	near.want(404, "GET", "/v2/plant/org/app/manifests/1", "", nil)
	near.wantRequested(l.host + "/org/app:1")

	near.upstream(l, "")
	near.want(200, "GET", "/v2/plant/org/app/manifests/1", "", nil)
	near.wantRequested()

	far.stop()
	near.want(503, "GET", "/v2/plant/org/other/manifests/1", "", nil)
	near.wantRequested(l.host + "/org/other:1")
}

func TestARequestForAPlainNameHasTheRemedy(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	machine := n.robot("machine", "system:image-puller on rancher")
	n.push("rancher/pause", "3", []byte("pause"))
	const upstream = "apiVersion: skerry.dev/v1\nkind: Upstream\nmetadata: {name: k3s.test}\n" +
		"spec: {registry: k3s.test, offline: true%s}\n"
	n.apply(fmt.Sprintf(upstream, ""))
	want := func(name, remedy string) {
		t.Helper()
		file, note := n.wantRequested(name), n.noteOf(problem.PlainNamesDenied)
		if !strings.Contains(file, remedy) || !strings.Contains(note, remedy) || !strings.Contains(note, "rancher/pause:3") {
			t.Errorf("%q is not in both:\n%s\n%s", remedy, file, note)
		}
	}

	n.wantAs(403, machine, "HEAD", "/v2/rancher/other/manifests/3?ns=k3s.test", nil)
	n.wantAs(403, machine, "HEAD", "/v2/rancher/pause/manifests/3?ns=k3s.test", nil)
	want("k3s.test/rancher/pause:3", "cannot reach k3s.test, and these are its images, run skerry upstream edit k3s.test")
	n.apply(fmt.Sprintf(upstream, ", plainNames: true"))
	n.wantAs(200, machine, "HEAD", "/v2/rancher/pause/manifests/3?ns=k3s.test", nil)

	n.wantAs(404, "", "HEAD", "/v2/rancher/pause/manifests/3?ns=vendor.test", nil)
	want("vendor.test/rancher/pause:3", "run skerry upstream create vendor.test --offline --plain-names")
	_, err := n.client().DismissRequests(t.Context(), "vendor.test/*")
	n.noError(err)
	if note := n.noteOf(problem.PlainNamesDenied); note != "" {
		t.Errorf("after the dismissal: %s", note)
	}
}

func TestTheListOfRequestsSaysWhatOtherNodesMayHave(t *testing.T) {
	faketime.Parallel(t)
	s := startCluster(t, freeAddresses(t, 3))
	file := func() string {
		r, err := s.local(0).Ready(t.Context(), api.ReadyRequest{Requested: true})
		if err != nil {
			t.Fatal(err)
		}
		return string(r.RequestsFile())
	}
	s.public(2).want(404, "HEAD", "/v2/tool/manifests/1?ns=vendor.test", "", nil)
	if text := file(); !strings.Contains(text, "not checked: the last minute at the other nodes") {
		t.Errorf("the list seems complete:\n%s", text)
	}

	unsettled(t)
	s.stops[2]()
	if text := file(); !strings.Contains(text, "may be incomplete: a node is unreachable") {
		t.Errorf("the list seems complete:\n%s", text)
	}
}

func TestConcurrentDismissalsAllLast(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	const requests = 8
	for i := range requests {
		n.wantAs(404, "", "HEAD", fmt.Sprintf("/v2/team/app/manifests/%d?ns=vendor.test", i), nil)
	}

	var running sync.WaitGroup
	for i := range requests {
		running.Go(func() {
			if _, err := n.client().DismissRequests(t.Context(), fmt.Sprint("vendor.test/team/app:", i)); err != nil {
				t.Error(err)
			}
		})
	}
	running.Wait()
	n.wantRequested()
}
