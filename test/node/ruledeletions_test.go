package node_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/storage/ruleruns"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

func (n *node) wantProblem(reason problem.Reason, want bool) {
	n.t.Helper()
	if all := n.problems(); slices.ContainsFunc(all, reason.New("").Same) != want {
		n.t.Errorf("%s must be reported: %t; got %v", reason, want, all)
	}
}

func (n *node) restore(image string) {
	n.t.Helper()
	q := api.ImagesRequest{Images: []string{image}}
	_, err := n.client().UndeleteImages(n.t.Context(), q, func(api.ImagesReport) {})
	n.noError(err)
}

func TestAFailedPullNamesTheRule(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	const path = "/v2/team/app/manifests/"
	miss := func(tag string) string { return n.want(http.StatusNotFound, http.MethodGet, path+tag, "", nil) }
	for _, tag := range []string{"b-0", "a-1", "a-2", "b-1", "b-2"} {
		n.push("team/app", tag, []byte(tag))
	}
	const keep = `keep: {mostRecentlyPushedCount: 1}}` + "\n"
	n.apply(retentionHead + `  - {repositories: ["*"], tags: ["a-*"], ` + keep + `  - {repositories: ["*"], ` + keep)
	n.want(http.StatusAccepted, http.MethodDelete, path+"b-0", "", nil)
	n.retain(false)
	n.want(http.StatusAccepted, http.MethodDelete, path+"b-2", "", nil)
	n.apply(retentionHead + `  - {repositories: ["other/*"]}`)

	stranger := n.robot("stranger")
	n.wantAs(http.StatusForbidden, stranger, http.MethodGet, path+"b-1", nil)
	if text := miss("b-0") + miss("b-2") + miss("never"); strings.Contains(text, "undelete") {
		t.Errorf("no rule has deleted these tags: %s", text)
	}
	n.wantProblem(problem.DeletedImagesPulled, false)

	n.want(http.StatusNotFound, http.MethodHead, path+"b-1", "", nil)
	n.wantProblem(problem.DeletedImagesPulled, true)
	for _, want := range []string{"manifest unknown: ", "rule 2; until 2", "skerry undelete team/app:b-1"} {
		if text := miss("b-1"); !strings.Contains(text, want) {
			t.Errorf("the response lacks %q: %s", want, text)
		}
	}
	history, err := n.a.Parts().Access.History()
	all := history.Activities
	if all = slices.DeleteFunc(all, func(a api.Activity) bool { return a.Result != "refused" }); len(all) != 1 {
		t.Errorf("repeated pulls must be one activity: %v, %v", all, err)
	}
	n.restore("team/app:b-1")
	n.wantProblem(problem.DeletedImagesPulled, false)

	for _, hours := range []time.Duration{23, 25} {
		n.noError(ruleruns.Forget(t.Context(), n.a.Parts().Meta, time.Now().Add(hours*time.Hour)))
		if text := miss("a-1"); strings.Contains(text, "rule 1") != (hours < 24) {
			t.Errorf("after %d hours: %s", hours, text)
		}
	}
}

func TestThePrunerDeletesSignaturesOnlyWithTheirImages(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	old := n.pushImage("app", "latest", ocitest.NewIndex("old", layer(1, 5000)))
	frozen := n.pushImage("app", "latest", ocitest.NewImage("frozen"))
	current := n.pushImage("app", "latest", ocitest.NewImage("current"))
	ofIndex, ofPlatform := n.signTag("app", old.Digest, "a"), n.signTag("app", old.Entries[0].Digest, "b")
	ofFrozen, ofCurrent := n.signTag("app", frozen.Digest, "c"), n.signTag("app", current.Digest, "d")
	elsewhere := n.signTag("signatures", old.Digest, "e")
	rule := meta.TagRule{Repositories: "app", Tags: string(meta.AttachedTags(frozen.Digest)[1])}
	n.noError(n.a.Parts().Meta.SetTagRules(t.Context(), []meta.TagRule{rule}, "admin"))

	for _, dryRun := range []bool{true, false} {
		q := api.PruneRequest{KeepTagRevisions: new(1), KeepYoungerThan: new(time.Duration), DryRun: dryRun}
		r, err := n.client().Prune(t.Context(), q)
		n.noError(err)
		images := slices.DeleteFunc(slices.Clone(r.Manifests), func(i meta.PrunedItem) bool { return i.Part })
		if len(r.Manifests) != 6 || len(images) != 2 || images[0].ImageBytes/1000 != 5 {
			t.Errorf("want two images with four parts, and the shared layer once: %+v", r)
		}
	}
	n.wantManifests(http.StatusNotFound, "app", ofIndex, ofPlatform)
	n.wantManifests(http.StatusOK, "app", ofFrozen, ofCurrent)
	n.wantManifests(http.StatusOK, "signatures", elsewhere)
	text := n.want(http.StatusNotFound, http.MethodGet, "/v2/app/manifests/"+old.Digest.String(), "", nil)
	if !strings.Contains(text, "deleted by the pruner") {
		t.Errorf("the response does not name the pruner: %s", text)
	}
	n.restore("app@" + old.Digest.String())
	n.wantManifests(http.StatusOK, "app", ofPlatform)
	n.want(http.StatusOK, http.MethodGet, "/v2/app/manifests/"+string(meta.AttachedTags(old.Digest)[1]), "", nil)
}
