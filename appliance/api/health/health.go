package health

import (
	"slices"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube/resource"
)

// A Level is the seriousness of a finding, or of the state as a whole.
type Level string

// These are the levels, the most serious first.
const (
	Critical Level = "critical" // pulls or pushes fail, or data is in danger
	Warning  Level = "warning"  // an administrator must act, but clients are served
	Note     Level = "note"     // worth knowing; the state can still be OK
	OK       Level = "ok"       // only of a [Verdict]
)

func (l Level) rank() int { return slices.Index([]Level{Critical, Warning, Note, OK}, l) }

// A Finding is one problem of the registry.
type Finding struct {
	Level  Level  `json:"level"`
	Reason string `json:"reason"` // one word in CamelCase, to search for
	Title  string `json:"title"`  // the problem, in one sentence
	Text   string `json:"text"`   // the cause or the remedy
}

// A Verdict is the state of the registry.
type Verdict struct {
	Level    Level     `json:"level"`    // of the most serious finding; OK if there are only notes
	Summary  string    `json:"summary"`  // what clients can do, and the most serious problem
	Findings []Finding `json:"findings"` // the most serious first
}

// Judge returns the verdict on a status. It says that all is well only if no finding is above [Note].
func Judge(s api.Status, now time.Time) Verdict {
	all := withConditions(slices.Concat(
		integrity(s.Integrity),
		service(s), data(s), disk(s.Disk), Cluster(s.Cluster), certificates(s.TLS, now), upstreams(s.Upstreams),
		webhooks(s.Webhooks), kubernetes(s.Kubernetes), policy(s.Policy), backups(s.Backup), updates(s.Updates),
		directories(s.LDAP), issuers(s.OIDCErrors), sites(s.Sites), audit(s.AuditError), unknown(s.Unknown),
		repairs(s.Repair, now), rates(s.RateWarnings), scans(s.Scans, now), references(s.Kubernetes, now),
	), s.Conditions)
	if s.Repair.Pending { // the other fields are unknown
		all = integrity(s.Integrity)
	}
	slices.SortStableFunc(all, func(a, b Finding) int { return a.Level.rank() - b.Level.rank() })
	if len(all) == 0 || all[0].Level == Note {
		return Verdict{OK, "All is well: images can be pulled and pushed.", all}
	}
	summary := Service(s)
	if !strings.HasSuffix(summary, strings.ToLower(all[0].Title)) {
		summary += " " + all[0].Title
	}
	return Verdict{all[0].Level, summary, all}
}

// Service returns a sentence about pulls and pushes. It has no names or numbers, so all users may read it.
func Service(s api.Status) string {
	incomplete := len(s.Quarantined)+len(s.Missing)+len(s.Lacking)+len(s.Disk.Unreadable)+len(s.Integrity) > 0 ||
		s.Partial || s.Behind || s.Disk.LacksBlobs || s.Cluster != nil && s.Cluster.Lost+s.Cluster.Cut > 0
	switch {
	case !s.ReadReady:
		return "Images cannot be pulled here."
	case s.Storage.Error != "":
		return "Pulls and pushes can fail."
	case s.Partial && s.WriteReady:
		return "It is unknown whether images can be pulled and pushed."
	case incomplete && !s.WriteReady:
		return "Pulls of some images can fail, and pushes are rejected."
	case incomplete:
		return "Pulls of some images can fail."
	case !s.WriteReady:
		return "Images can be pulled, but not pushed."
	case s.Storage.WriteError != "":
		return "Images can be pulled, but pushes can fail."
	}
	return "Images can be pulled and pushed."
}

// withConditions adds a finding for each line of a condition that is not as it should be. If a finding reports the same
// problem already, that finding stays the only one.
func withConditions(all []Finding, conditions []api.Condition) []Finding {
	for _, c := range conditions {
		level, title := levelAndTitle(c)
		if level == OK {
			continue
		}
		for n, line := range strings.Split(c.Message, "\n") {
			reason := c.Type
			if n == 0 && c.Reason != "" && (c.Type == "Degraded" || c.Type == "StorageExists") {
				reason = c.Reason // the reason of a condition belongs to its first line
			}
			i := slices.IndexFunc(all, func(f Finding) bool { return f.Text != "" && strings.Contains(line, f.Text) })
			switch {
			case i >= 0 && c.Type == "Degraded":
				all[i].Text = line
				if reason != c.Type {
					all[i].Reason = reason
				}
			case i < 0 && !slices.ContainsFunc(all, func(f Finding) bool { return restates(line, f.Reason) }):
				all = append(all, Finding{level, reason, title, line})
			}
		}
	}
	return all
}

// levelAndTitle returns the level of a condition, and the title for its findings.
func levelAndTitle(c api.Condition) (level Level, title string) {
	switch is := c.Status == "True"; {
	case is && strings.HasSuffix(c.Type, "Degraded"):
		return Warning, "The registry is degraded."
	case c.Reason == resource.BucketUntested:
		return Warning, "The object store is not checked yet."
	case !is && c.Type == "StorageExists":
		return Warning, "The storage does not match the Config."
	case is && c.Type == "Progressing":
		return Note, "A change is in progress."
	case is && strings.HasSuffix(c.Type, "FieldsNotApplicable"):
		return Note, "A field of the Config has no effect."
	}
	return OK, ""
}

// restates reports whether a line of a condition is the finding with this reason, in other words. If the words of the
// condition change, the problem is listed twice.
func restates(line, reason string) bool {
	words, known := map[string]string{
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
