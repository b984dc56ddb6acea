package node_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

func TestAMovedRepositoryKeepsItsAgesAndHeldImages(t *testing.T) {
	faketime.Parallel(t)
	n, hook := newNode(t), newReceiver(t)
	n.push("red/app", "9", []byte("nine"))
	n.push("red/app", "10", []byte("ten"))
	held := n.part("red/app", "pinned")
	n.noError(n.client().PinImages(t.Context(), "red/app", []digest.Digest{held, digest.FromString("unknown")}))
	n.apply(retentionHead + `  - {repositories: ["blue/*"], keep: {mostRecentlyPushedCount: 1}}`)
	n.account("ann", "registry-editor on red")
	n.applyWebhook(hook, ", events: [Delete]")

	moved, err := n.client().MoveRepository(t.Context(), api.MoveRequest{Source: "red/app", Target: "blue/app"})
	n.noError(err)
	if !slices.Equal(moved.OldName, []string{"role registry-editor of user ann on red"}) || len(moved.NewName) != 1 {
		t.Errorf("the report must have the role and the rule: %+v", moved)
	}
	hook.gets(t, "dev.skerry.delete red/app:10", "dev.skerry.delete red/app:9")
	n.want(http.StatusNotFound, http.MethodGet, "/v2/red/app/manifests/10", "", nil)
	if got := retentionTags(n.retain(true), true); !slices.Equal(got, []string{"blue/app:9"}) {
		t.Errorf("retention would delete %v", got)
	}
	n.pruned(api.PruneRequest{KeepYoungerThan: new(time.Duration)})
	n.wantManifests(http.StatusOK, "blue/app", held)
}

func TestAMoveSendsADeleteAndAPush(t *testing.T) {
	faketime.Parallel(t)
	n, hook := newNode(t), newReceiver(t)
	n.applyWebhook(hook, "")
	n.push("a", "1", []byte("one"))
	hook.gets(t, "dev.skerry.push a:1")
	_, err := n.client().MoveRepository(t.Context(), api.MoveRequest{Source: "a", Target: "b"})
	n.noError(err)
	hook.gets(t, "dev.skerry.push a:1", "dev.skerry.delete a:1", "dev.skerry.push b:1")
}

func TestAMovePassesTheChecksOfADeletionAndOfAPush(t *testing.T) {
	faketime.Parallel(t)
	n, signer := newNode(t), newSigner(t)
	image := n.putImage("org/app", "1", []byte("{}"), layer(1, 100))
	for _, repo := range []string{"team/app", "frozen/app", "fleet/app"} {
		n.push(repo, "1", []byte(repo))
	}
	n.quota("{openshift.io/image-tags: 1}")
	n.noError(n.a.Parts().Meta.SetTagRules(t.Context(), []meta.TagRule{{Repositories: "frozen/*", Tags: "*"}}, "admin"))
	n.apply(strings.Replace(signer.policyFor(t, "localhost/prod"), "{policy.json:", `{pushes: "true", policy.json:`, 1))
	const head = "apiVersion: skerry.dev/v1\nmetadata: {name: up}\n"
	n.apply(head + "kind: Upstream\nspec: {registry: up.test, offline: true}")
	n.apply(head + "kind: Rollout\nspec: {images: [{repository: fleet/app}]}")
	move := func(from, to string, dryRun bool) error {
		_, err := n.client().MoveRepository(t.Context(), api.MoveRequest{Source: from, Target: to, DryRun: dryRun})
		return err
	}
	eventually(t, "the rollout has a revision", func() bool { return move("fleet/app", "new", true) != nil })
	for _, c := range []struct{ from, to, want string }{
		{"org/app", "org/app", "must differ"},
		{"org/app:1", "new", "name one repository"},
		{"org/none", "new", "not found"},
		{"org/app", "team/app", "already exists"},
		{"org/app", "up/app", "is a cache"},
		{"org/app", "retired_" + strings.Repeat("a", 36) + "/org/app", "OpenShift project"},
		{"org/app", "team/more", "exceeded quota"},
		{"org/app", "prod/app", "sign"},
		{"frozen/app", "new", "protected"},
		{"fleet/app", "new", "rollout"},
	} {
		if err := move(c.from, c.to, false); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s to %s: %v, want %q", c.from, c.to, err, c.want)
		}
	}
	n.noError(move("team/app", "team/renamed", false)) // the full quota counts it already
	signer.sign(n, image, "localhost/prod/app")
	n.noError(move("org/app", "prod/app", false))
}
