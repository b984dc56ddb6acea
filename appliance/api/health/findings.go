package health

import (
	"fmt"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"skerry.dev/skerry/appliance/api"
)

// endsSoon is the warning period for certificates.
const endsSoon = 14 * 24 * time.Hour

// service returns the reason why pulls or pushes are refused.
func service(s api.Status) []Finding {
	switch {
	case !s.ReadReady:
		return []Finding{{Critical, "RequestsRefused", "This node rejects all requests.", s.WriteError}}
	case s.Cluster != nil && s.Cluster.CutFrom != "":
		title := "This node is cut off from the leader " + s.Cluster.CutFrom + "."
		return []Finding{{Critical, "LeaderUnreachable", title, s.WriteError}}
	case s.Cluster != nil && s.Cluster.Leader == "" && !s.Cluster.Halted:
		return []Finding{{Critical, "NoQuorum", "This node cannot reach a leader.", s.WriteError}}
	case s.ReadOnly:
		return []Finding{{Warning, "ReadOnly", "The registry is set to read-only.", s.WriteError}}
	case !s.WriteReady:
		return []Finding{{Critical, "WritesRefused", "Pushes are rejected.", s.WriteError}}
	case s.Isolated:
		return []Finding{{Warning, "Isolated", "The registry contacts no other server.", "It runs with --isolated."}}
	}
	return nil
}

// unknown returns a finding for each check that could not run (I15).
func unknown(checks []string) (all []Finding) {
	for _, check := range checks {
		all = append(all, Finding{Warning, "StateUnknown", "A part of the state is unknown.", check})
	}
	return all
}

func data(s api.Status) (all []Finding) {
	remedy := "Run skerry check to list them."
	if len(s.Lacking) > 0 {
		remedy = "Push these images again: " + imagesIn(s.Lacking) + "."
	}
	if n := len(s.Quarantined); n > 0 {
		all = append(all, Finding{Critical, "BlobsDamaged", many(n, "layer is", "layers are") + " corrupt.", remedy})
	}
	if len(s.Missing) > 0 {
		all = append(all, Finding{Critical, "BlobFilesMissing", "The files of some layers are missing.", remedy})
	}
	if e := s.Storage.Error; e != "" {
		all = append(all, Finding{Critical, "StorageFails", "The object store cannot be used.", e})
	}
	if e := s.Storage.WriteError; e != "" {
		all = append(all, Finding{Critical, "BucketWritesFail", "The object store does not accept new layers.", e})
	}
	if e := s.Storage.RedirectError; e != "" {
		all = append(all, Finding{Note, "NoRedirects", "Clients are not redirected to the object store.", e})
	}
	return all
}

func imagesIn(all []api.Lack) string {
	const shown = 3
	var names []string
	for _, l := range all[:min(len(all), shown)] {
		names = append(names, l.Image)
	}
	if more := len(all) - shown; more > 0 {
		names = append(names, many(more, "other", "others"))
	}
	return strings.Join(names, ", ")
}

func disk(d api.DiskStatus) (all []Finding) {
	if n := len(d.Unreadable); n > 0 {
		all = append(all, Finding{
			Critical, "FilesUnreadable", many(n, "file", "files") + " cannot be read, for example " + d.Unreadable[0] + ".",
			"To correct this, " + d.Remedy,
		})
	}
	if d.Ephemeral != "" {
		all = append(all, Finding{
			Critical, "DataEphemeral", "All data is lost when the machine or the container stops.",
			"The data directory is on " + d.Ephemeral + ". Put it on a disk.",
		})
	}
	if d.Pressure != "normal" {
		used := 100 * float64(d.Total-d.Free) / float64(max(d.Total, 1))
		all = append(all, Finding{
			Warning, "DiskPressure", fmt.Sprintf("The disk is %.0f%% full.", used),
			"Run skerry disk to see what takes the space.",
		})
	}
	if e := d.Evicted; e != nil && e.Error != "" {
		all = append(all, Finding{Warning, "EvictionFails", "The disk is still full.", e.Error})
	}
	return all
}

// Cluster returns the findings about the nodes and the copies of blobs. c is nil for a single node.
func Cluster(c *api.ClusterStatus) (all []Finding) {
	if c == nil {
		return nil
	}
	if c.Lost > 0 {
		all = append(all, Finding{
			Critical, "BlobsLost", many(c.Lost, "layer is", "layers are") + " on no node.",
			"Push the images again, or restore a backup.",
		})
	}
	if c.Cut > 0 {
		all = append(all, Finding{
			Critical, "BlobsCutOff", many(c.Cut, "layer is", "layers are") + " only on unreachable nodes.",
			"Start these nodes, or push the images again.",
		})
	}
	if n := len(c.Away); n > 0 {
		verb := " are unreachable."
		if n == 1 {
			verb = " is unreachable."
		}
		all = append(all, Finding{
			Warning, "NodesAway", strings.Join(c.Away, ", ") + verb,
			"Start the unreachable nodes. If a node is permanently lost, remove it from the cluster.",
		})
	}
	if c.CopiesMissing > 0 {
		all = append(all, Finding{
			Warning, "CopiesMissing", many(c.CopiesMissing, "layer has", "layers have") + " too few replicas.",
			"Replication continues as soon as enough nodes and zones are reachable and have free space.",
		})
	}
	if len(c.Clocks) > 0 {
		all = append(all, Finding{
			Warning, "ClocksDiffer", "Clocks differ: " + strings.Join(c.Clocks, ", ") + ".",
			"Set these clocks. Until then, tokens and grace periods follow the clocks of the other nodes.",
		})
	}
	if len(c.Copied) > 0 {
		all = append(all, Finding{
			Warning, "NodeCopied", strings.Join(c.Copied, ", ") + " was started twice.",
			"The copy of its data directory was rejected.",
		})
	}
	return all
}

func certificates(s api.TLSStatus, now time.Time) (all []Finding) {
	for _, c := range s.Certificates {
		subject := "The certificate for " + strings.Join(c.Names, ", ")
		switch {
		case c.Error != "":
			all = append(all, Finding{Warning, "CertificateDegraded", subject + " has a problem.", c.Error})
		case c.From == "acme": // it may be valid for only a few days, and a failed renewal sets Error
		case c.NotAfter != nil && c.NotAfter.Sub(now) < endsSoon:
			all = append(all, Finding{
				Warning, "CertificateEnds", subject + " ends on " + c.NotAfter.Format(time.DateOnly) + ".",
				"Renew the certificate.",
			})
		}
	}
	if s.Error != "" {
		all = append(all, Finding{Warning, "TLSProblem", "Clients may get a wrong address or certificate.", s.Error})
	}
	return all
}

func policy(p *api.ImagePolicyStatus) (all []Finding) {
	if p == nil {
		return nil
	}
	if p.Error != "" {
		all = append(all, Finding{
			Critical, "PolicyInvalid", "The image policy has an error, so it may reject or admit the wrong images.",
			strings.ReplaceAll(p.Error, "\n", "; "),
		})
	}
	for _, c := range p.Ending {
		all = append(all, Finding{
			Warning, "PolicyCertificateEnds",
			"A certificate of the image policy expires on " + c.NotAfter.Format(time.DateOnly) + ": " + c.Subject + ".",
			"Then images with its signature are rejected by " + c.Scope + ".",
		})
	}
	return all
}

func backups(b *api.BackupStatus) (all []Finding) {
	if b == nil {
		return nil
	}
	for _, p := range b.Problems {
		all = append(all, Finding{Warning, "BackupProblem", "A backup needs attention.", p})
	}
	return all
}

func audit(failure string) []Finding {
	if failure == "" {
		return nil
	}
	return []Finding{{Warning, "AuditLogFailing", "The audit log cannot be written.", failure}}
}

// many formats a number with its noun: 1 layer is, 1,284 layers are.
func many(n int, one, more string) string {
	if n == 1 {
		return "1 " + one
	}
	return humanize.Comma(int64(n)) + " " + more
}
