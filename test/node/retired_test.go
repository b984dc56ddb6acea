package node_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/cluster"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/faketime"
)

const keepOneTag = retentionHead + `  - {repositories: [team/app], tags: ["*"], keep: {mostRecentlyPushedCount: 1}}`

// pushTwoReleases pushes v1 and v2, and returns the path of v1's digest. The next pull is later than the pushes.
func (n *node) pushTwoReleases() (old string) {
	n.t.Helper()
	first := n.pushImage("team/app", "v1", runnable("one"))
	n.pushImage("team/app", "v2", runnable("two"))
	pushed := time.Now().Add(100 * time.Millisecond) // after a burst of commands, the time of the log is ahead
	eventually(n.t, "the pushes are past", func() bool { return time.Now().After(pushed) })
	return "/v2/team/app/manifests/" + first.Digest.String()
}

func TestOnlyTheHEADOfAPusherTakesAnImageAwayFromRetention(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	machine, ci := n.robot("machine", "system:image-puller on team"), n.robot("ci", "system:image-pusher on team")
	old := n.pushTwoReleases()
	n.wantAs(http.StatusOK, machine, http.MethodGet, old, nil)
	n.apply(keepOneTag)
	if r := n.retain(false); r.Deleted != 1 || r.Retired != 1 {
		t.Fatalf("the run reports %+v", r)
	}

	for _, step := range []struct {
		bearer, method string
		retired        int
	}{{machine, http.MethodHead, 1}, {ci, http.MethodGet, 1}, {ci, http.MethodHead, 0}} {
		n.wantAs(http.StatusOK, step.bearer, step.method, old, nil)
		if r := n.retain(true); len(r.Untagged) != step.retired {
			t.Errorf("after a %s, the retired images are %+v, want %d", step.method, r.Untagged, step.retired)
		}
	}

	if pruned := n.pruned(api.PruneRequest{}); len(pruned) > 0 {
		t.Errorf("the pruner deletes %v", pruned)
	}
}

func TestAFullQuotaAndTheDiskReportNameRetiredImages(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	old := n.pushTwoReleases()
	n.want(http.StatusOK, http.MethodGet, old, "", nil)
	n.apply(keepOneTag)
	n.retain(false)
	n.want(http.StatusOK, http.MethodHead, old, "", nil)
	n.quota("{storage: 10}")

	name := strings.Replace(strings.TrimPrefix(old, "/v2/"), "/manifests/", "@", 1)
	if status := n.status(); !strings.Contains(status, "pulled by digest: 1, such as "+name) {
		t.Errorf("the status is %s", status)
	}
	disk := n.want(http.StatusOK, http.MethodGet, "/apis/skerry.dev/v1/disk", "", nil)
	if strings.Contains(disk, `"pulledBytes":0`) || !strings.Contains(disk, `"untaggedBytes":0`) {
		t.Errorf("the disk has %s", disk)
	}
}

func TestARetiredIndexKeepsItsPlatformsAndSignatures(t *testing.T) {
	faketime.Parallel(t)
	n := newNode(t)
	platform := runnable("platform")
	index := n.pushImage("team/app", "v0", ocitest.Index(platform))
	signatureTag := strings.Replace(index.Digest.String(), ":", "-", 1) + ".sig"
	n.pushImage("team/app", signatureTag, runnable("signature"))
	n.pushTwoReleases()
	n.want(http.StatusOK, http.MethodGet, "/v2/team/app/manifests/"+index.Digest.String(), "", nil)

	n.apply(keepOneTag)
	n.retain(false)
	n.want(http.StatusNotFound, http.MethodGet, "/v2/team/app/manifests/v0", "", nil)
	n.want(http.StatusOK, http.MethodHead, "/v2/team/app/manifests/"+index.Digest.String(), "", nil)
	n.pruned(api.PruneRequest{})
	for _, reference := range []string{platform.Digest.String(), signatureTag} {
		n.want(http.StatusOK, http.MethodGet, "/v2/team/app/manifests/"+reference, "", nil)
	}
}

func TestPullsAndClaimsAtAnotherNodeCountAtOnce(t *testing.T) {
	faketime.Parallel(t)
	c := startCluster(t, freeAddresses(t, 2))
	old := c.public(0).pushTwoReleases()
	_, err := c.local(0).ApplyObject(t.Context(), api.ApplyRequest{Document: keepOneTag})
	if err != nil {
		t.Fatal(err)
	}

	c.public(1).want(http.StatusOK, http.MethodGet, old, "", nil)
	if r, err := c.local(0).Retain(t.Context(), api.RetentionRequest{}); err != nil || r.Retired != 1 {
		t.Fatalf("the run reports %+v, error %v", r, err)
	}

	c.public(1).want(http.StatusNotFound, http.MethodHead, "/v2/team/app/manifests/v1", "", nil) // it catches up
	c.public(1).want(http.StatusOK, http.MethodHead, old, "", nil)
	if r, err := c.local(0).Retain(t.Context(), api.RetentionRequest{DryRun: true}); err != nil || len(r.Untagged) > 0 {
		t.Errorf("the preview reports %+v, error %v", r, err)
	}
}

func TestARecoveryRestartsTheCountingOfPulls(t *testing.T) {
	faketime.Parallel(t)
	c := startCluster(t, freeAddresses(t, 2))
	if _, err := c.local(0).Prune(t.Context(), api.PruneRequest{}); err != nil { // it begins the counting
		t.Fatal(err)
	}
	c.stopAll()

	data, lost := c.cfgs[0].Data, time.Now()
	err := cluster.Recover(t.Context(), data, discardLogger(), func(cluster.Remainder) error { return nil })
	if err != nil {
		t.Fatal(err)
	}
	n := start(t, appliance.Config{Data: data})
	if since, err := n.a.Parts().Meta.PullsCounted(); err != nil || since.Before(lost) {
		t.Errorf("pulls are counted since %v, error %v; want after %v", since, err, lost)
	}
}
