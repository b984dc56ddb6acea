package health

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/kube/resource"
)

// ofOlderServer returns the problems of a server before version 1.3, which sends no list. These rules are frozen.
func ofOlderServer(s api.Status, now time.Time) []problem.Problem {
	var integrity []problem.Problem
	for _, p := range s.Integrity {
		integrity = append(integrity, problem.Reason(p.Reason).New(p.Message))
	}
	if s.Repair.Pending { // the other fields are unknown
		return integrity
	}
	all := slices.Concat(integrity, service(s), cluster(s.Cluster), OfFields(s, now), ofParts(s))
	return withConditions(all, s.Conditions)
}

// ofParts returns the problems that the parts of a newer server report themselves.
func ofParts(s api.Status) []problem.Problem {
	all := slices.Concat(problem.BucketWritesFail.If(s.Storage.WriteError), problem.TLSProblem.If(s.TLS.Error),
		problem.AuditLogFailing.If(s.AuditError))
	for _, c := range s.TLS.Certificates {
		all = append(all, problem.CertificateDegraded.If(c.Error)...)
	}
	for _, d := range s.LDAP {
		if d.Refused {
			all = append(all, problem.LDAPRefused.New(d.Problem))
		}
	}
	for _, text := range cmp.Or(s.Backup, &api.BackupStatus{}).Problems {
		all = append(all, problem.BackupProblem.New(text))
	}
	return all
}

// service returns the reason why pulls or pushes are refused.
func service(s api.Status) []problem.Problem {
	switch {
	case !s.ReadReady:
		return []problem.Problem{problem.RequestsRefused.New(s.WriteError)}
	case s.Cluster != nil && s.Cluster.CutFrom != "":
		title := "This node is cut off from the leader " + s.Cluster.CutFrom + "."
		return []problem.Problem{problem.LeaderUnreachable.New(s.WriteError).Titled(title)}
	case s.Cluster != nil && s.Cluster.Leader == "" && !s.Cluster.Halted:
		return []problem.Problem{problem.NoQuorum.New(s.WriteError)}
	case s.ReadOnly:
		return []problem.Problem{problem.ReadOnly.New(s.WriteError)}
	case !s.WriteReady:
		return []problem.Problem{problem.WritesRefused.New(s.WriteError)}
	case s.Isolated:
		return []problem.Problem{problem.Isolated.New("It runs with --isolated.")}
	}
	return nil
}

// cluster returns the findings about the nodes and the copies of blobs. c is nil for a single node.
func cluster(c *api.ClusterStatus) (all []problem.Problem) {
	if c == nil {
		return nil
	}
	if c.Lost > 0 {
		all = append(all, problem.BlobsLost.New("Push the images again, or restore a backup.").
			Titled(many(c.Lost, "layer is", "layers are")+" on no node."))
	}
	if c.Cut > 0 {
		all = append(all, problem.BlobsCutOff.New("Start these nodes, or push the images again.").
			Titled(many(c.Cut, "layer is", "layers are")+" only on unreachable nodes."))
	}
	if n := len(c.Away); n > 0 {
		verb := " are unreachable."
		if n == 1 {
			verb = " is unreachable."
		}
		all = append(all, problem.NodesAway.New(
			"Start the unreachable nodes. If a node is permanently lost, remove it from the cluster.").
			Titled(strings.Join(c.Away, ", ")+verb))
	}
	if c.CopiesMissing > 0 {
		all = append(all, problem.CopiesMissing.New(
			"Replication continues as soon as enough nodes and zones are reachable and have free space.").
			Titled(many(c.CopiesMissing, "layer has", "layers have")+" too few replicas."))
	}
	if len(c.Clocks) > 0 {
		all = append(all, problem.ClocksDiffer.New(
			"Set these clocks. Until then, tokens and grace periods follow the clocks of the other nodes.").
			Titled("Clocks differ: "+strings.Join(c.Clocks, ", ")+"."))
	}
	if len(c.Copied) > 0 {
		all = append(all, problem.NodeCopied.New("The copy of its data directory was rejected.").
			Titled(strings.Join(c.Copied, ", ")+" was started twice."))
	}
	return all
}

// withConditions adds a finding for each line of a condition that is not as it should be. If a finding reports the same
// problem already, that finding stays the only one.
func withConditions(all []problem.Problem, conditions []api.Condition) []problem.Problem {
	for _, c := range conditions {
		level, title := levelAndTitle(c)
		if level == problem.OK {
			continue
		}
		for n, line := range strings.Split(c.Message, "\n") {
			reason := c.Type
			if n == 0 && c.Reason != "" && (c.Type == "Degraded" || c.Type == "StorageExists") {
				reason = c.Reason // the reason of a condition belongs to its first line
			}
			i := slices.IndexFunc(all, func(f problem.Problem) bool { return f.Text != "" && strings.Contains(line, f.Text) })
			switch {
			case i >= 0 && c.Type == "Degraded":
				all[i].Text = line
				if reason != c.Type {
					all[i].Reason = problem.Reason(reason)
				}
			case i < 0 && !slices.ContainsFunc(all, func(f problem.Problem) bool { return restates(line, f.Reason) }):
				all = append(all, problem.Problem{Level: level, Reason: problem.Reason(reason), Title: title, Text: line})
			}
		}
	}
	return all
}

// levelAndTitle returns the level of a condition, and the title for its findings.
func levelAndTitle(c api.Condition) (level problem.Level, title string) {
	switch is := c.Status == "True"; {
	case is && strings.HasSuffix(c.Type, "Degraded"):
		return problem.Warning, "The registry is degraded."
	case c.Reason == resource.BucketUntested:
		return problem.Warning, "The object store is not checked yet."
	case !is && c.Type == "StorageExists":
		return problem.Warning, "The storage does not match the Config."
	case is && c.Type == "Progressing":
		return problem.Note, "A change is in progress."
	case is && strings.HasSuffix(c.Type, "FieldsNotApplicable"):
		return problem.Note, "A field of the Config has no effect."
	}
	return problem.OK, ""
}

// restates reports whether a line of a condition is the finding with this reason, in other words. If the words of the
// condition change, the problem is listed twice.
func restates(line string, reason problem.Reason) bool {
	words, known := map[problem.Reason]string{
		"NoQuorum":          "No quorum agrees",
		"LeaderUnreachable": "This node is cut off from the leader",
		"NodesAway":         " nodes do not respond: ",
		"NodeCopied":        "Started a second time",
		"ClocksDiffer":      "Clocks differ from",
		"BlobsLost":         "Blobs that are on no node",
		"BlobsCutOff":       "Blobs that are only on nodes",
		"CopiesMissing":     "Blobs with fewer copies",
		"DataEphemeral":     "the data directory is in memory",
	}[reason]
	return known && strings.Contains(line, words)
}
