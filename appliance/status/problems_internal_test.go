package status

import (
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/config/datadir"
)

func TestAProblemIsListedOnce(t *testing.T) {
	own := func(r problem.Reason) problem.Problem { return r.New("x") }
	on := func(node string, r problem.Reason) problem.Problem { return r.New("x").On(node) }
	for want, all := range map[string][]problem.Problem{
		"NoQuorum":                    {own(problem.NoQuorum), own(problem.WritesRefused)},
		"n2DiskMissing WritesRefused": {on("n2", problem.DiskMissing), own(problem.WritesRefused)},
		"n2DiskMissing":               {on("n2", problem.DiskMissing), on("n2", problem.DiskMissing)},
		"n2DiskMissing n3DiskFailed": {
			on("n2", problem.DiskMissing), on("n3", problem.DiskMissing), on("n3", problem.DiskFailed),
		},
		"NodesAway": {own(problem.NodesAway), own(problem.NodeUnreachable)},
	} {
		var got []string
		for _, p := range once(all) {
			got = append(got, p.Node+string(p.Reason))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("got %v, want %s", got, want)
		}
	}
}

func TestDataOnAFileShareWarnsButDoesNotDegrade(t *testing.T) {
	for kind, name := range map[datadir.FileSystem]string{
		unix.NFS_SUPER_MAGIC: "NFS", unix.CIFS_SUPER_MAGIC: "SMB", unix.SMB2_SUPER_MAGIC: "SMB",
	} {
		got := shareProblems(kind)
		if len(got) != 1 || got[0].Level != problem.Warning || got[0].Line != "" || !strings.Contains(got[0].Text, name) {
			t.Errorf("%s: %+v", name, got)
		}
	}
	if got := shareProblems(unix.XFS_SUPER_MAGIC); got != nil {
		t.Errorf("XFS: %+v", got)
	}
}
