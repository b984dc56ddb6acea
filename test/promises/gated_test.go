package promises_test

import (
	"fmt"
	"strings"
	"time"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/scans/scan"
	"skerry.dev/skerry/appliance/scans/scantest"
)

// This file has what the stored data contains from release 1.5.0 on.

const (
	gatedRepo   = "team/audited" // bob can only pull from it
	blockReason = "it has a backdoor"
)

// blockAndDelegate leaves a blocked image, and the rules of a namespace that its administrator has set.
func blockAndDelegate(r *registry, admin string) {
	r.t.Helper()
	r.image(ann, "team/app", "blocked", blockReason)
	r.run("", "block", "team/app:blocked", "--reason", blockReason, "--yes")

	r.run("", "role", "grant", "registry-admin", "--user", "ann", "--on", "yard")
	for _, tag := range []string{"v1", "build-1", "build-2"} {
		r.image(admin, "yard/app", tag, "yard "+tag)
	}
	r.runAsAnn("tag protect yard/* v*")
	r.runAsAnn("retention create builds --repositories yard/* --tags build-* --keep-newest 1 --suspend")
}

// runAsAnn runs a command with the account of a team member.
func (r *registry) runAsAnn(command string) string {
	r.t.Helper()
	name, password, _ := strings.Cut(ann, ":")
	login := []string{"--server", r.URL, "--ca", r.CA, "--username", name, "--password-file", "/dev/stdin"}
	return r.run(password, append(strings.Fields(command), login...)...)
}

// judgeImages leaves a gate with three verdicts. The image "earlier" is vulnerable, so only its stored pass admits it.
func judgeImages(r *registry, admin string) {
	r.t.Helper()
	push := func(tag string, files ...ocitest.File) {
		layer := ocitest.Layer(r.t, append(files, ocitest.Text("name", tag))...)
		r.PushTyped(gatedRepo+":"+tag, ocispec.MediaTypeImageConfig, ocispec.MediaTypeImageLayerGzip, layer)
	}
	database := scantest.Database(r.t, time.Now(), scantest.Advisories()...)
	r.PushTyped("scans/db:2", ocispec.MediaTypeEmptyJSON, scan.DatabaseType, database)
	push("earlier", scantest.Debian()...)
	r.run("", "patch", "scanner", "cluster", "-p",
		"spec: {gate: {repositories: ["+gatedRepo+"], failOn: high, allow: [stale, incomplete]}}")
	push("failed", scantest.Debian()...)
	push("passed", scantest.Node("lodash", "4.17.21"))
	r.Await("the verdicts", func() error { return checkVerdicts(r) })
	r.run("", "patch", "scanner", "cluster", "-p", "spec: {gate: {pushes: true}}")
	r.want(202, admin, "DELETE", "/v2/scans/db/manifests/2", "", nil) // the inventory has the status without a database
}

func checkVerdicts(r *registry) error {
	for tag, want := range map[string]int{"earlier": 200, "passed": 200, "failed": 403} {
		if a := r.ask(bob, "GET", "/v2/"+gatedRepo+"/manifests/"+tag, "", nil); a.status != want {
			return fmt.Errorf("the image %s has status %d, want %d: %s", tag, a.status, want, a.body)
		}
	}
	return nil
}

// gateAndRulesHold tries the verdicts, the block and the rules of the namespace.
func gateAndRulesHold(r *registry) {
	r.t.Helper()
	if err := checkVerdicts(r); err != nil {
		r.t.Error(err)
	}

	const blocked = "/v2/team/app/manifests/blocked"
	if a := r.want(403, ann, "GET", blocked, "", nil); !strings.Contains(string(a.body), blockReason) {
		r.t.Errorf("the block has lost its reason: %s", a.body)
	}
	r.run("", "unblock", "team/app:blocked")
	r.want(200, ann, "GET", blocked, "", nil)

	build := r.want(200, ann, "GET", "/v2/yard/app/manifests/build-2", "", nil).body
	r.want(403, ann, "PUT", "/v2/yard/app/manifests/v1", manifestType, build)
	if out := r.runAsAnn("prune --retention --dry-run"); !strings.Contains(out, "build-1") {
		r.t.Errorf("the policy of the namespace would not delete the old build:\n%s", out)
	}
	r.runAsAnn("retention delete builds")
	r.runAsAnn("tag unprotect yard/* v*")
	r.want(201, ann, "PUT", "/v2/yard/app/manifests/v1", manifestType, build)
}
