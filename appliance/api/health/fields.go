package health

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/kube/resource"
)

// endsSoon is the warning period for certificates.
const endsSoon = 14 * 24 * time.Hour

// OfFields derives problems from the fields of a status, for the server's list. It omits those that a part reports.
// None of them degrades the registry.
func OfFields(s api.Status, now time.Time) []problem.Problem {
	return slices.Concat(
		data(s), disk(s.Disk), certificates(s, now), upstreams(s.Upstreams), webhooks(s.Webhooks),
		kubernetes(s.Kubernetes), references(s.Kubernetes, now), policy(s.Policy), updates(s.Updates),
		directories(s.LDAP), issuers(s.OIDCErrors), sites(s.Sites), unknown(s.Unknown), repairs(s.Repair, now),
		scans(s.Scans, now), zones(s.Zones), backupAge(s.Backup),
	)
}

// unknown returns a finding for each check that could not run (I15).
func unknown(checks []string) (all []problem.Problem) {
	for _, check := range checks {
		all = append(all, problem.StateUnknown.New(check))
	}
	return all
}

// backupAge returns only a note, because the owner may want no regular backups.
func backupAge(b *api.BackupStatus) []problem.Problem {
	const oldSeconds = 8 * 24 * 3600
	if b == nil || b.Last == nil || b.Last.AgeSeconds == nil || *b.Last.AgeSeconds <= oldSeconds {
		return nil
	}
	return problem.BackupOld.If("Make a backup, or set backup-dir.")
}

func data(s api.Status) (all []problem.Problem) {
	remedy := "Run skerry check to list them."
	if len(s.Lacking) > 0 {
		remedy = "Push these images again: " + imagesIn(s.Lacking) + "."
	}
	if n := len(s.Quarantined); n > 0 {
		all = append(all, problem.BlobsDamaged.New(remedy).Affecting(layerNames(s.Quarantined)...).
			Titled(human.Count(n, "layer is", "layers are")+" corrupt."))
	}
	if len(s.Missing) > 0 {
		all = append(all, problem.BlobFilesMissing.New(remedy).Affecting(layerNames(s.Missing)...))
	}
	if e := s.Storage.Error; e != "" {
		all = append(all, problem.StorageFails.New(e))
	}
	if e := s.Storage.RedirectError; e != "" {
		all = append(all, problem.NoRedirects.New(e))
	}
	return all
}

func layerNames(layers []digest.Digest) (names []string) {
	for _, d := range layers {
		names = append(names, d.String())
	}
	return names
}

func imagesIn(all []api.Lack) string {
	const shown = 3
	var names []string
	for _, l := range all[:min(len(all), shown)] {
		names = append(names, l.Image)
	}
	if more := len(all) - shown; more > 0 {
		names = append(names, human.Count(more, "other", "others"))
	}
	return strings.Join(names, ", ")
}

func disk(d api.DiskStatus) (all []problem.Problem) {
	if n := len(d.Unreadable); n > 0 {
		all = append(all, problem.FilesUnreadable.New("To correct this, "+d.Remedy).
			Titled(human.Count(n, "file", "files")+" cannot be read, for example "+d.Unreadable[0]+"."))
	}
	if d.Ephemeral != "" {
		all = append(all, problem.DataEphemeral.New("The data directory is on "+d.Ephemeral+". Put it on a disk."))
	}
	if d.Pressure != "normal" {
		used := 100 * float64(d.Total-d.Free) / float64(max(d.Total, 1))
		all = append(all, problem.DiskPressure.New("Run skerry disk to see what takes the space.").
			Titled(fmt.Sprintf("The disk is %.0f%% full.", used)))
	}
	if e := d.Evicted; e != nil && e.Error != "" {
		all = append(all, problem.EvictionFails.New(e.Error))
	}
	return all
}

func certificates(s api.Status, now time.Time) (all []problem.Problem) {
	if handshakes(s.TLS) == No { // with an object, so that each such node is listed
		all = append(all, problem.CertificateExpired.New("Clients cannot connect.").About("node/"+s.Node))
	}
	for _, c := range s.TLS.Certificates {
		subject := "The certificate for " + strings.Join(c.Names, ", ")
		switch {
		case c.Error != "": // the part reports it
		case c.From == "acme": // it may be valid for only a few days, and a failed renewal sets Error
		case c.NotAfter != nil && c.NotAfter.Sub(now) < endsSoon:
			all = append(all, problem.CertificateEnds.New("Renew the certificate.").Affecting(c.Names...).
				Titled(subject+" ends on "+c.NotAfter.Format(time.DateOnly)+"."))
		}
	}
	return all
}

func policy(p *api.ImagePolicyStatus) (all []problem.Problem) {
	const imagePolicy = "configmap/" + resource.ImagePolicy
	if p == nil {
		return nil
	}
	if p.Error != "" {
		all = append(all, problem.PolicyInvalid.New(strings.ReplaceAll(p.Error, "\n", "; ")).About(imagePolicy))
	}
	for _, c := range p.Ending {
		all = append(all, problem.PolicyCertificateEnds.New(
			"Then images with its signature are rejected by "+c.Scope+".").About(imagePolicy).Affecting(c.Subject).
			Titled("A certificate of the image policy expires on "+c.NotAfter.Format(time.DateOnly)+": "+c.Subject+"."))
	}
	return append(all, storedImages(p.Review)...)
}

// storedImages returns only notes, because a policy does not demand the removal of earlier images (ADR 277).
func storedImages(r *api.PolicyReview) []problem.Problem {
	if r == nil {
		return problem.StoredImagesUnchecked.If("The leader has not checked them yet.")
	}
	return append(tagsProblem(problem.StoredImagesFailPolicy, r.Rejected),
		tagsProblem(problem.StoredImagesUnchecked, r.Unknown)...)
}

func tagsProblem(reason problem.Reason, tags api.PolicyTags) []problem.Problem {
	if len(tags.Names) == 0 {
		return nil
	}
	named := tags.Names[:min(len(tags.Names), 10)]
	text := strings.Join(named, ", ")
	if more := tags.Count - len(named); more > 0 {
		text += " " + human.More(more) + "; skerry status -o json lists up to 100"
	}
	return reason.If(text + ". For the reason, run: skerry show IMAGE")
}
