package node_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/admission/admissiontest"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

func TestATagThatMovesToAFailedImageIsReported(t *testing.T) {
	faketime.Parallel(t)
	n, bad := startWithMetrics(t, appliance.Config{}), runnable("bad")
	n.pushImage("team/app", "stable", runnable("good"))
	n.gate("repositories: [team/*], failOn: high")
	admissiontest.Judge(t, n.a.Parts().Meta, "team/app", n.pushImage("team/app", "next", bad).Digest, "CVE-1")
	n.wantProblem(problem.GateTagsDenied, false)
	ci := n.robot("ci", "registry-editor on team")
	moved := n.wantAs(http.StatusCreated, ci, http.MethodPut, "/v2/team/app/manifests/stable", bad.Payload)
	wantText(t, moved.head[outcome.WarningHeader], "machines cannot pull team/app:stable")
	n.wantProblem(problem.GateTagsDenied, true)
	n.reaches(1, "skerry_scan_gate_denied_images", "verdict", "failed")

	q := api.MoveRequest{Source: "team/app", Target: "lab/app", DryRun: true}
	wantText(t, both(n.client().MoveRepository(t.Context(), q)), "the vulnerability gate] NewName")
}

func TestThePrunerKeepsTheImageOfAWaitingPush(t *testing.T) {
	faketime.Parallel(t)
	w := newWayWorld(t, "", wayRule{})
	push, store := inByPush(w), w.a.Parts().Meta
	w.gate("repositories: [team/*], failOn: high, pushes: true")
	result := make(chan any, 1)
	go func() { result <- push() }()
	waitFor(t, func() error {
		_, _, err := store.StatManifest(w.repo, w.bad.Digest)
		return err
	})
	wantText(t, w.pruned(api.PruneRequest{}), "[]")
	admissiontest.Judge(t, store, w.repo, w.bad.Digest, "")
	wantText(t, <-result, "<nil>")
	w.awaitServed(w.bad)
}

func TestAnAliasWaitsForThePassOfItsSource(t *testing.T) {
	faketime.Parallel(t)
	w := newWayWorld(t, "", wayRule{})
	w.pushImage("team/app", "latest", w.good)
	w.toStreams(http.MethodPut, "imagestreamtags/app:stable",
		`{"metadata":{"name":"app:stable"},"tag":{"from":{"kind":"ImageStreamTag","name":"latest"}}}`)()
	w.awaitServed(w.good)
	w.gate("repositories: [team/*], failOn: high, pushes: true")
	w.want(http.StatusAccepted, http.MethodDelete, "/v2/team/app/manifests/latest", "", nil)
	w.pushImage("team/app", "latest", w.bad)
	eventually(t, "the alias is held", func() bool {
		held, _ := keep.WaitingTags(w.a.Parts().Meta.DB)
		return len(held) == 1
	})
	w.awaitServed(w.good)
	admissiontest.Judge(t, w.a.Parts().Meta, w.repo, w.bad.Digest, "")
	w.awaitServed(w.bad)
}

// This is the check for oc tag in an OpenShift cluster.
func TestAPromotionMeetsTheRulesOfItsTarget(t *testing.T) {
	faketime.Parallel(t)
	w := newWayWorld(t, "", wayRule{})
	w.runGood()
	w.pushImage("org/app", "1", w.bad)
	check := func() error {
		return w.a.Parts().Cache.MayFollow(faketime.Context(t.Context()), "org/app", w.repo, "stable", w.bad.Digest)
	}
	team := newSigner(t)
	w.requireForPushes(team, "localhost/team")
	wantText(t, check(), "sign")
	team.sign(w.node, w.bad.Digest, "localhost/team/app")
	w.gate("repositories: [team/*], failOn: high, pushes: true")
	wantText(t, check(), "waits for its vulnerability scan")
	admissiontest.Judge(t, w.a.Parts().Meta, w.repo, w.bad.Digest, "")
	w.noError(check())
}

func (n *node) requireForPushes(s signer, scope string) {
	n.apply(strings.Replace(s.policyFor(n.t, scope), "{policy.json", `{pushes: "true", policy.json`, 1))
}

func TestAnImportMeetsOnlyAScopeThatNamesItsTarget(t *testing.T) {
	faketime.Parallel(t)
	far, near, l := startCache(t, "")
	image, team := far.pushImage("org/app", "1", runnable("app")), newSigner(t)
	importTo := func(repo meta.RepoName) error {
		q := api.ImportRequest{Source: l.host + "/org/app:1", Repository: repo}
		_, err := near.client().Import(t.Context(), q, func(api.ImportReport) {})
		return err
	}
	near.requireForPushes(team, "localhost/prod")
	near.noError(importTo("lab/app"))
	wantText(t, importTo("prod/app"), "localhost/prod")
	team.sign(far, image.Digest, l.host+"/org/app")
	near.noError(importTo("prod/app"))

	onlySource := policyObject(`{"default": [{"type": "reject"}],
		"transports": {"docker": {"`+l.host+`": [{"type": "insecureAcceptAnything"}]}}}`, "")
	near.apply(strings.Replace(onlySource, "{policy.json", `{pushes: "true", policy.json`, 1))
	near.noError(importTo("other/app"))
}

func TestAPullThatWaitsForAScanDownloadsOutsideTheWindow(t *testing.T) {
	faketime.Parallel(t)
	from, to, _ := strings.Cut(closedWindow()[0], "-")
	far, near, _ := startCache(t, "link: {windows: [{from: '"+from+"', to: '"+to+"'}]}")
	for _, c := range []struct {
		pattern string
		warns   bool
	}{{"planted/*", false}, {"p*/app", true}, {"plant/org/*", true}, {"plant/org/*", false}} {
		got := fmt.Sprint(near.gate("repositories: ['" + c.pattern + "'], failOn: high").Warnings)
		if strings.Contains(got, "--no-fallback") != c.warns {
			t.Errorf("%s: got the warnings %s", c.pattern, got)
		}
	}
	image, store := far.pushImage("org/app", "1", runnable("app")), near.a.Parts().Meta
	machine := near.robot("machine", "system:image-puller on *")
	var pull sync.WaitGroup
	defer pull.Wait()
	pull.Go(func() { near.wantAs(http.StatusOK, machine, http.MethodGet, "/v2/plant/org/app/manifests/1", nil) })
	eventually(t, "the layer is here", func() bool {
		b, err := store.Blob("plant/org/app", digest.FromString("app"))
		return err == nil && !b.Remote
	})
	admissiontest.Judge(t, store, "plant/org/app", image.Digest, "")
}
