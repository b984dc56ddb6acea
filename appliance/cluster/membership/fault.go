package membership

import (
	"context"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/meta"
)

// faultOf returns [api.Member.Fault]. It reads what the node reports to a poll, so all nodes give the same answer.
func (m *Manager) faultOf(ctx context.Context, member api.Member) string {
	if member.Away() {
		return ""
	}
	seen, _ := m.Nodes.LastStatus(meta.NodeID(member.ID))
	if member.Here {
		own := m.Status(ctx)
		seen.Problems, seen.Integrity = own.Problems, own.Integrity
	}

	var faults []string
	for _, p := range seen.Problems { // others are about certificates, logins or backups
		row := problem.Reason(p.Reason).Row()
		if row.Topic == problem.Disk || row.Topic == problem.Cluster || row.Has(problem.StopsPushes) {
			faults = append(faults, "Node "+member.Name+": "+row.Title+" Cause: "+strings.TrimSuffix(p.Message, ".")+".")
		}
	}
	for _, p := range seen.Integrity { // their messages name the node
		if p.Reason != string(problem.DeletionSuspended) && !api.IntegrityProblem(p).Verifying() {
			faults = append(faults, p.Message)
		}
	}
	return strings.Join(faults, " ")
}
