package updates_test

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/oci/payload"
	"skerry.dev/skerry/appliance/openshift/release"
	"skerry.dev/skerry/appliance/openshift/release/releasetest"
	"skerry.dev/skerry/appliance/openshift/updates"
	"skerry.dev/skerry/appliance/openshift/updates/updatestest"
	"skerry.dev/skerry/kube/resource"
)

func signaturePath(r published, n int) string {
	return updates.Prefix + releasetest.SignaturePath(r.Digest, n)[1:]
}

func TestAClusterLearnsItsUpdatesAndTheirRisks(t *testing.T) {
	w := newWorld(t)
	second := w.publish(follows("4.20.2", "4.20.1"))
	third := w.publish(follows("4.20.3", "4.20.1", "4.20.2"))
	fourth := w.publish(follows("4.20.4", "4.20.1"))
	w.publish(follows("4.21.0", "4.20.1"))
	w.publish(releasetest.Spec{Version: "4.20.5", Previous: []string{"4.20.1"}, Architecture: "arm64"})
	w.turnOn(map[string]string{
		"blocked-edges/a.yaml": "{to: 4.20.3, from: .*, name: Leak, matchingRules: [{type: Always}]}",
		"blocked-edges/b.yaml": "{to: 4.20.4, from: .*}",
	})
	want := updatestest.Offer{
		Updates: []string{"4.20.2"}, Conditional: map[string][]string{"4.20.3": {"Leak"}},
		Payloads: map[string]string{
			"4.20.1": "", "4.20.2": home + "@" + second.Digest.String(), "4.20.3": home + "@" + third.Digest.String(),
			"4.20.4": home + "@" + fourth.Digest.String(),
		},
	}
	if got, err := w.ask("amd64", "4.20.1"); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("offer %+v, error %v, want %+v", got, err, want)
	}
	if got := w.offered("arm64", "4.20.1"); got != "4.20.5" {
		t.Errorf("updates for arm64: %q", got)
	}
	if got := w.get(signaturePath(third, 1)).Body.Bytes(); !bytes.Equal(got, third.signature.Blobs[1]) {
		t.Errorf("signature %q", got)
	}
	if got := w.get(updates.Prefix + "graph-data").Body.Bytes(); !bytes.Equal(got, w.data.Blobs[1]) {
		t.Error("the archive of graph data has changed")
	}
}

func TestEachRequestGetsTheAnswerOfTheProtocol(t *testing.T) {
	const vendorType = "application/vnd.redhat.cincinnati.v1+json"
	w := newWorld(t)
	r := w.publish(follows("4.20.2", "4.20.1"))
	w.turnOn(nil)
	for _, c := range []struct{ path, accept, want string }{
		{"graph", "", `400 {"kind":"missing_params","value":"mandatory client parameters missing: channel"}`},
		{"graph?channel=", "", `400 {"kind":"invalid_params"`},
		{"graph?channel=Stable", "", `400 {"kind":"invalid_params"`},
		{"graph?channel=a&arch=x86_64", "", `400 {"kind":"invalid_params"`},
		{"graph?channel=a", "text/html", `406 {"kind":"invalid_content_type"`},
		{"graph?channel=a&id=1&version=new", "*/*", `200 {"version":1,"nodes":[],"edges":[],"conditionalEdges":[]}`},
		{"graph?channel=a&version=4.1.0+amd64", "", `200 {"version":1,"nodes":[{"version":"4.1.0","payload":""`},
		{"v1/graph?channel=" + channel, vendorType, `200 {"version":1,"nodes":[{"version":"4.20.2"`},
		{"graph?channel=" + channel, "text/html, application/json;q=0.9", `200 {"version":1,"nodes":[{"version":"4.20.2"`},
		{"other", "", `404 {"kind":"not_found"`},
		{releasetest.SignaturePath(r.Digest, 2)[1:], "", "404 "},
		{releasetest.SignaturePath(r.Digest, 0)[1:], "", "404 "},
		{releasetest.SignaturePath(w.data.Digest, 1)[1:], "", "404 "},
	} {
		answer := w.get(updates.Prefix+c.path, c.accept)
		if got := fmt.Sprint(answer.Code, " ", answer.Body); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: %s, want %s", c.path, got, c.want)
		}
		if got := answer.Header().Get("Content-Type"); (got == vendorType) != (c.accept == vendorType) {
			t.Errorf("%s: the media type is %s", c.path, got)
		}
	}
	answer := httptest.NewRecorder()
	w.ServeHTTP(answer, httptest.NewRequestWithContext(t.Context(), http.MethodPost, graphPath, nil))
	if answer.Code != 405 {
		t.Errorf("POST: status %d", answer.Code)
	}
	w.wait = 3
	if answer := w.get(graphPath); answer.Code != 429 || answer.Header().Get("Retry-After") != "3" {
		t.Errorf("over the limit: status %d, headers %v", answer.Code, answer.Header())
	}
}

func TestNoPusherChangesAnAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		r, stranger := w.publish(follows("4.20.2", "4.20.1")), releasetest.NewKey(t)
		w.pushData(nil, "4.20.2")
		paths := []string{
			graphPath, updates.Prefix + "v1/graph?channel=" + channel + "&version=4.20.1",
			updates.Prefix + "graph-data", signaturePath(r, 1), signaturePath(r, 2),
		}
		answers := func(more ...string) (all []string) {
			later()
			for _, path := range append(more, paths...) {
				answer := w.get(path)
				all = append(all, fmt.Sprint(answer.Code, answer.Body))
			}
			return all
		}
		off := func() {
			for _, answer := range answers(updates.Prefix + "graph") {
				if !strings.HasPrefix(answer, "404") {
					t.Errorf("without the object: %s", answer)
				}
			}
		}
		off()
		w.turnOn(nil)
		before := answers()
		forged := w.publish(releasetest.Spec{Version: "4.20.3", Previous: []string{"4.20.1"}, Key: stranger})
		w.push(home, "", releasetest.Of(payload.Signature(forged.Descriptor, r.signature.Blobs[1])))
		elsewhere := w.publishIn("team/ocp-release", components, follows("4.20.4", "4.20.1"))
		w.sign(home, stranger, r.Image)
		w.push(home, "4.20.5-x86_64", r.Image)
		w.pushData(map[string]string{"blocked-edges/a.yaml": "{to: 4.20.2, from: .*}"}, "4.20.2", "4.20.3")
		after := answers(signaturePath(forged, 1), signaturePath(elsewhere, 1))
		if !reflect.DeepEqual(before, after[2:]) || after[0][:3] != "404" || after[1][:3] != "404" {
			t.Errorf("the answers were\n%q\nand are now\n%q", before, after)
		}
		w.must(w.meta.DeleteResource(t.Context(), resource.UpdateGraphKind, "", "cluster"))
		off()
	})
}

func TestRequestsShareOneComputation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.publish(follows("4.20.2", "4.20.1"))
		w.turnOn(nil)
		w.slow = time.Second
		w.offered("amd64", "4.20.1")
		w.pushData(nil, "4.20.9")
		w.reads = 0
		if w.offered("amd64", "4.20.2"); w.reads != 0 {
			t.Errorf("the second request has read %d blobs", w.reads)
		}
		later()
		if w.offered("amd64", "4.20.2"); w.reads != 1 {
			t.Errorf("a later request has read %d blobs, want only the signature", w.reads)
		}
		w.spec.Keys = []string{releasetest.NewKey(t).Public}
		if w.apply(); w.offered("amd64", "4.20.1") != "" {
			t.Error("a key that was removed still counts")
		}
	})
}

func TestAFailingStorageGivesNoSmallerGraph(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.publish(follows("4.20.2", "4.20.1"))
		w.turnOn(nil)
		w.offered("amd64", "4.20.1")
		later()
		w.broken = os.ErrPermission
		if answer := w.get(graphPath); answer.Code != 503 || w.Status(t.Context()).Problem == "" {
			t.Errorf("answer %d %s, status %+v", answer.Code, answer.Body, w.Status(t.Context()))
		}
		if w.broken = nil; w.offered("amd64", "4.20.1") != "4.20.2" {
			t.Error("the service has not recovered")
		}
	})
}

func TestTheDataOfOCMirrorAreServed(t *testing.T) {
	w := newWorld(t)
	r := w.publishIn("openshift/release-images", "openshift/release", follows("4.20.2", "4.20.1"))
	w.publishIn("openshift/release-images", "team/private", follows("4.20.3", "4.20.1"))
	w.data = w.push(payload.GraphDataRepository, "", releasetest.NewImage(t, "amd64", nil, map[string]string{
		"var/lib/cincinnati-graph-data/channels/a.yaml": "{name: " + channel + ", versions: [4.20.1, 4.20.2, 4.20.3]}",
	}))
	w.spec.Repositories = []string{"openshift/release-images"}
	w.apply()
	offer, err := w.ask("amd64", "4.20.1")
	if err != nil || strings.Join(offer.Updates, " ") != "4.20.2" ||
		offer.Payloads["4.20.2"] != "registry.test:5000/openshift/release-images@"+r.Digest.String() {
		t.Errorf("offer %+v, error %v", offer, err)
	}
	archive := w.get(updates.Prefix + "graph-data").Body.Bytes()
	if d, err := release.ReadData(bytes.NewReader(archive)); err != nil || !bytes.Equal(d.Archive(), archive) {
		t.Errorf("the archive does not have the layout of the vendor; error %v", err)
	}
}

// BenchmarkGraph asks for a channel of 256 releases. Each follows the 100 releases before it, and has two risks.
func BenchmarkGraph(b *testing.B) {
	w := newWorld(b)
	var versions []string
	risks := map[string]string{}
	for i := range 256 {
		v := fmt.Sprintf("4.20.%d", i)
		w.publish(follows(v, versions[max(0, i-100):]...))
		versions = append(versions, v)
		for _, from := range []int{i % 7, 10 + i%11} {
			risks[fmt.Sprintf("blocked-edges/%s-%d.yaml", v, from)] = fmt.Sprintf(
				"{to: %s, from: '4[.]20[.]%d', name: R%[2]d, message: %s, matchingRules: [{type: Always}]}",
				v, from, strings.Repeat("word ", 100))
		}
	}
	w.data = w.pushData(risks, versions...)
	w.apply()
	for name, before := range map[string]func(i int) string{
		"warm":            func(int) string { return "4.20.0" },
		"another version": func(i int) string { return versions[i%256] },
		"after a change":  func(int) string { w.apply(); return "4.20.0" },
	} {
		b.Run(name, func(b *testing.B) {
			w.get(graphPath)
			for i := 0; b.Loop(); i++ {
				if answer := w.get(graphPath + "&version=" + before(i)); answer.Code != 200 || answer.Body.Len() < 200_000 {
					b.Fatal(answer.Code, answer.Body.Len())
				}
			}
		})
	}
}
