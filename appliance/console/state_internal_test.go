package console

import (
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
)

func TestLastBackup(t *testing.T) {
	t.Parallel()
	b := &api.BackupStatus{Last: &api.LastBackup{AgeSeconds: new(int64(7200))}}
	if got := lastBackup(b); got != "last backup 2 h ago" {
		t.Error(got)
	}
}

func TestANoticeLinksToThePageOfItsRemedy(t *testing.T) {
	t.Parallel()
	for reason, want := range map[problem.Reason]breadcrumb{
		problem.QuotaHigh:           {"Quotas", "/console/quotas/"},
		problem.QuotaUsedUp:         {"Quotas", "/console/quotas/"},
		problem.DiskQuotaUsedUp:     {"Disk", "/console/disk/"}, // a quota of the file system
		problem.RetentionFails:      {"Retention", "/console/retention/"},
		problem.ScrubOverdue:        {"Nodes and replicas", "/console/nodes/"},
		problem.DeletedImagesPulled: {"Deleted", "/console/deleted/"},
		problem.BackupFailed:        {},
	} {
		if got := noticesOf([]problem.Problem{{Reason: reason}})[0].Page; got != want {
			t.Errorf("%s links to %v, want %v", reason, got, want)
		}
	}
}
