package node_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

// wantTag fails the test unless a client gets this image for a tag, as in team/app:1.
func (n *node) wantTag(name string, want ocitest.Image) {
	n.t.Helper()
	repo, tag, _ := strings.Cut(name, ":")
	if _, got, _ := n.head("/v2/" + repo + "/manifests/" + tag); got != want.Digest {
		n.t.Errorf("%s has %s, want %s", name, got, want.Digest)
	}
}

func (n *node) importReport(q api.ImportRequest) api.ImportReport {
	n.t.Helper()
	report, err := n.client().Import(n.t.Context(), q, func(api.ImportReport) {})
	n.noError(err)
	return report
}

func TestANewUpstreamAndItsMirrorKeepPushedTags(t *testing.T) {
	faketime.Parallel(t)
	n, origin := newNode(t), new(ocitest.Origin)
	patched := n.pushImage("far/app", "1", ocitest.NewImage("patched"))
	origin.Add("app", "1", ocitest.NewImage("flawed"))
	second := origin.Add("app", "2", ocitest.NewImage("second"))

	n.cacheOfOrigin(origin, "freshFor: 0s, mirror: [{repository: app}]")
	eventually(t, "the mirror has set its last tag", func() bool {
		now, _ := n.a.Parts().Meta.ResolveTag("far/app", "2")
		return now.Digest == second.Digest
	})
	n.wantTag("far/app:1", patched)

	for tag, local := range map[string]bool{"1": true, "2": false} {
		image, err := n.client().Image(t.Context(), "far/app", tag)
		if err != nil || strings.Contains(image.LocalTag, "delete the tag") != local {
			t.Errorf("tag %s has the note %q: %v", tag, image.LocalTag, err)
		}
	}
}

func TestARepeatedImportKeepsPushedTags(t *testing.T) {
	faketime.Parallel(t)
	n, origin := newNode(t), new(ocitest.Origin)
	downloading, pushed := make(chan struct{}), make(chan struct{})
	slow := ocitest.NewImage("slow", []byte("slow layer"))
	pause := sync.OnceFunc(func() {
		close(downloading)
		<-pushed
	})
	host := n.cacheOfOrigin(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet && strings.HasSuffix(r.URL.Path, digestOf([]byte("slow layer"))) {
			pause()
		}
		origin.ServeHTTP(w, r)
	}), "")

	all := api.ImportRequest{Source: host + "/*", Repository: "*"}
	signed := ocitest.NewImage("signed")
	signature, signatureTag := signed.Signature("theirs")
	origin.Add("team/app", "signed", signed)
	origin.Add("team/app", signatureTag, signature)
	for _, tag := range []string{"before", "during", "other"} {
		origin.Add("team/app", tag, ocitest.NewImage("old"))
	}
	n.importReport(all)

	patched := n.pushImage("team/app", "before", ocitest.NewImage("patched"))
	ownSignature, _ := signed.Signature("ours")
	n.pushImage("team/app", signatureTag, ownSignature)
	origin.Add("team/app", "during", slow)
	newer := origin.Add("team/app", "other", ocitest.NewImage("newer"))

	result := make(chan string)
	go func() {
		report, err := n.client().Import(t.Context(), all, func(api.ImportReport) {})
		result <- fmt.Sprint(report.Lacking, err)
	}()
	<-downloading
	n.pushImage("team/app", "during", patched)
	close(pushed)

	lacking := <-result
	for tag, want := range map[string]ocitest.Image{"before": patched, "during": patched, signatureTag: ownSignature} {
		n.wantTag("team/app:"+tag, want)
		wantText(t, lacking, ":"+tag+": the tag was set here")
	}
	n.wantTag("team/app:other", newer)

	n.importReport(api.ImportRequest{Source: host + "/team/app:during", Repository: "team/app"})
	n.wantTag("team/app:during", slow)
}

func TestACacheKeepsAnImageThatAUserImportsFromElsewhere(t *testing.T) {
	faketime.Parallel(t)
	n, origin := newNode(t), new(ocitest.Origin)
	host := n.cacheOfOrigin(origin, "freshFor: 0s")
	n.wantTag("far/app:1", origin.Add("app", "1", ocitest.NewImage("flawed")))

	patched := origin.Add("patches", "fix", ocitest.NewImage("patched"))
	n.importReport(api.ImportRequest{Source: host + "/patches:fix", Repository: meta.RepoName("far/app"), Tag: "1"})
	n.wantTag("far/app:1", patched)
}
