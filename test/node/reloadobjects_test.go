package node_test

import (
	"testing"

	"skerry.dev/skerry/appliance"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/record"
	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/faketime"
)

func TestAReloadIsUnfinishedWhileItWaitsForAnUnreachableNode(t *testing.T) {
	faketime.Parallel(t)
	dir := t.TempDir()
	writeObjects(t, dir, viewDoc("Namespace", "team", "title: first"))
	a, _ := startJoinable(t, appliance.Config{ObjectsDir: dir})
	down := meta.Node{Server: "down", Name: "down", Address: await.FreeAddress(t), Role: meta.RoleFull, Level: meta.Level}
	if _, err := a.Parts().Meta.PutNode(t.Context(), down, ""); err != nil {
		t.Fatal(err)
	}
	const votes record.Kind[map[string]string] = "DirectoryVote"
	if err := votes.Put(t.Context(), a.Parts().Meta, "", down.Server, map[string]string{"digest": "old"}); err != nil {
		t.Fatal(err)
	}
	writeObjects(t, dir, viewDoc("Namespace", "team", "title: second"))
	report, err := a.ReloadObjects(t.Context())
	wantText(t, both(report.ObjectsWaitFor, err), "Nodes:[down] Unreachable:[down]")
	wantText(t, report.Unfinished, "unreachable: down")
}

func (n *node) wantFinishedReload() {
	n.t.Helper()
	if report, err := n.a.ReloadObjects(n.t.Context()); err != nil || len(report.Unfinished) > 0 {
		n.t.Errorf("the reload has not finished %q: %v", report.Unfinished, err)
	}
}

func TestAMissingJoinFileFailsNoReload(t *testing.T) {
	faketime.Parallel(t)
	n := start(t, appliance.Config{Data: t.TempDir(), SiteJoinFile: t.TempDir() + "/later"})
	n.wantFinishedReload()
	awaitProblem(t, n.client(), problem.SiteJoinFails, "later")
}
