package console_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
)

// cluster returns three nodes in two zones. One of them is unreachable.
func cluster() []api.Member {
	return []api.Member{
		{
			Name: "a", Server: "a1", Zone: "rack-1", Address: "a.test:5000", Role: "full", State: "active", Voter: true,
			Leader: true, Here: true, Reachable: true, Free: 30, Capacity: 100,
		},
		{
			Name: "b", Server: "b1", Zone: "rack-2", Address: "b.test:5000", Role: "full", State: "draining", Voter: true,
			Reachable: true, Free: 80, Capacity: 100,
		},
		{
			Name: hostile, Server: "c1", Zone: "rack-2", Address: "c.test:5000", Role: "witness", State: "active", Voter: true,
			Seen: time.Now().Add(-4 * time.Hour),
		},
	}
}

func TestNodes(t *testing.T) {
	w, as := team(t)
	w.members = cluster()
	w.status.Cluster = &api.ClusterStatus{Nodes: 3, Away: []string{hostile}, Leader: "a", CopiesMissing: 7214}
	_, text, _ := as["admin"].get("/console/nodes/")
	for _, want := range []string{
		"3 nodes vote. The registry accepts pushes while 2 of them are reachable.",
		"1 of 1 node is reachable", "1 of 2 nodes are reachable",
		">Leader<", ">Draining<", ">Unreachable<", "4 h ago", "70% of 100 B", "7,214", "Undrain b",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the page does not say %q", want)
		}
	}
	if strings.Contains(text, "<script>alert") {
		t.Error("the name of a node is not text")
	}
	for do, did := range map[string]string{"drain": "drain a", "activate": "activate a", "scrub": "scrub"} {
		as["admin"].follow("/console/nodes/", url.Values{"do": {do}, "node": {"a"}})
		if got := w.did.taken(); got != did {
			t.Errorf("%s did %q, want %q", do, got, did)
		}
	}
}

func TestANodeIsRemovedByItsName(t *testing.T) {
	w, as := team(t)
	w.members = cluster()
	page := "/console/nodes/remove?node=b"
	if status, text, _ := as["admin"].get(page); status != http.StatusOK ||
		!strings.Contains(text, "Remove b permanently?") {
		t.Errorf("the question: %d\n%s", status, text)
	}
	if status, _, _ := as["admin"].get("/console/nodes/remove?node=z"); status != http.StatusNotFound {
		t.Errorf("the question about a node that does not exist: %d", status)
	}
	status, text, _ := as["admin"].post(page, url.Values{"node": {"b"}, "typed": {"a"}})
	if did := w.did.taken(); did != "" || status != http.StatusBadRequest || !strings.Contains(text, "not the name") {
		t.Errorf("with another name: %d, %s", status, did)
	}
	// The fake refuses to remove the node without force, because the node has the only copy of something.
	status, text, _ = as["admin"].post(page, url.Values{"node": {"b"}, "typed": {"b"}})
	if did := w.did.taken(); did != "remove b" || status != http.StatusBadRequest ||
		!strings.Contains(text, "Images are lost permanently") {
		t.Errorf("with the only copy of something: %d, %s\n%s", status, did, text)
	}

	w.did.sole = 900 // another node has stopped meanwhile
	_, text, _ = as["admin"].post(page, answer(t, text, "typed", "b"))
	if did := w.did.taken(); did != "remove b" || !strings.Contains(text, "the only copy of 900 blobs") {
		t.Errorf("with a greater loss than the page has named: %s\n%s", did, content(text))
	}

	text = as["admin"].follow(page, answer(t, text, "typed", "b"))
	did := w.did.taken()
	if did != "remove b, remove b by force" || !strings.Contains(text, "b is not a node of this registry") {
		t.Errorf("with the loss that the page has named: %s", did)
	}
}

func TestANodeReportsItsOwnRemovalWithoutARedirect(t *testing.T) {
	w, as := team(t)
	w.members = cluster()
	w.members[0].Here, w.members[1].Here = false, true
	const page = "/console/nodes/remove?node=b"
	_, text, _ := as["admin"].post(page, url.Values{"node": {"b"}, "typed": {"b"}})
	_, text, _ = as["admin"].post(page, answer(t, text, "typed", "b"))
	wantText(t, text, "b is not a node of this registry", "Continue at another node: a.test:5000.")
}

func TestADrainThatHasNotEndedOffersNoForce(t *testing.T) {
	w, as := team(t)
	w.members = cluster()
	_, text, _ := as["admin"].post("/console/nodes/remove?node=a", url.Values{"node": {"a"}, "typed": {"a"}})
	if !strings.Contains(text, "a is still draining. Nothing was changed.") || strings.Contains(text, `name="loss"`) {
		t.Errorf("the page:\n%s", text)
	}
}

func TestThePageOfNodesSaysWhichMustNotStop(t *testing.T) {
	w, as := team(t)
	w.members = cluster()
	const uncounted = "not counted yet, so do not stop a node"
	if _, text, _ := as["admin"].get("/console/nodes/"); !strings.Contains(text, uncounted) {
		t.Error("the page does not say that the count is missing")
	}

	w.members[0].SoleBlobs, w.members[1].SoleBlobs, w.members[2].SoleBlobs = new(5), new(0), new(0)
	w.members[1].BlobsLeft = new(12)
	_, text, _ := as["admin"].get("/console/nodes/")
	for sentence, want := range map[string]bool{
		"Do not stop a: it has the only available replica of 5 blobs.": true, "The drain of b has 12 blobs left.": true,
		"Do not stop b": false, uncounted: false,
	} {
		if strings.Contains(text, sentence) != want {
			t.Errorf("the page says %q: %t", sentence, !want)
		}
	}
}

func TestTheRowOfANodeSaysWhatIsWrong(t *testing.T) {
	w, as := team(t)
	for want, change := range map[string]func(*api.Member){
		"Node b: The disk is full.":                        func(m *api.Member) { m.Fault = "Node b: The disk is full." },
		"Node b has not caught up with a leader.":          func(m *api.Member) { m.Ready = new(false) },
		"Do not stop b: it is removed, but keeps its vote": func(m *api.Member) { m.State = "gone" },
	} {
		w.members = cluster()
		w.members[1].State = "active"
		change(&w.members[1])
		if _, text, _ := as["admin"].get("/console/nodes/"); !strings.Contains(text, want) {
			t.Errorf("the page does not say %q", want)
		}
		for _, page := range []string{"/console/", "/console/nodes/"} {
			if _, text, _ := as["admin"].get(page); strings.Contains(text, ">Healthy<") {
				t.Errorf("%s calls the node healthy, although %q", page, want)
			}
		}
	}

	text := as["admin"].follow("/console/nodes/", url.Values{"do": {"drain"}, "node": {hostile}})
	if strings.Contains(text, "serves clients") {
		t.Error("the drain of an unreachable node says that it serves clients")
	}
}

func TestATokenToJoinIsShownOnce(t *testing.T) {
	w, as := team(t)
	w.members = cluster()
	status, text, head := as["admin"].post("/console/nodes/", url.Values{"do": {"invite"}})
	if status != http.StatusOK || head.Get("Cache-Control") != "no-store" ||
		!strings.Contains(text, "--join https://a.test:5000 --token the-secret") {
		t.Errorf("invite: %d, %v\n%s", status, head, text)
	}
	w.did.taken()
	_, text, _ = as["admin"].get("/console/nodes/")
	if strings.Contains(text, "the-secret") || !strings.Contains(text, "Revoke the token 7f") {
		t.Error("the page with the nodes does not have the token without its secret")
	}
	as["admin"].follow("/console/nodes/", url.Values{"do": {"revoke"}, "token": {"7f"}})
	if did := w.did.taken(); did != "revoke 7f" {
		t.Errorf("revoke did %q", did)
	}
}

func TestAScrubThatFindsDamageIsNotDone(t *testing.T) {
	w, as := team(t)
	w.members = cluster()
	for want, corrupt := range map[string][]string{">Done<": nil, ">Damage found<": {"team/app@sha256:ab"}} {
		w.did.corrupt = corrupt
		wantText(t, as["admin"].follow("/console/nodes/", url.Values{"do": {"scrub"}}), want)
	}
}
