package agent

import (
	"errors"
	"fmt"
	"slices"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
)

// skipIfDenied reports whether a block or the gate of the site itself denies an image. The pass then treats the image
// as if the revision lacked it, but its tag keeps the previous image (ADR 198). The gate counts only after the
// download, because the scan needs the layers.
func (p *reconcilePass) skipIfDenied(j *rolloutJob, i sites.Image, s sites.Survey) bool {
	v, err := p.admission.Graph(i.Repository, s.Graph)
	if err != nil {
		j.denied = append(j.denied, i.Ref())
		j.fail("%s: %v", i, err)
		return true
	}
	if blocked, is := errors.AsType[*admission.DeniedError](p.admission.CheckBlock(i.Digest)); is {
		v = blocked.Verdict // the graph is empty before the download
	}
	needsDownload := v.State != admission.Blocked && s.Lacks != ""
	if v.Admitted() || needsDownload {
		return false
	}
	j.denied = append(j.denied, i.Ref())
	why := fmt.Sprintf("%s: at the site, %s", i, v.Describe())
	if v.State == admission.Waiting {
		j.report.Waits = why
	} else {
		j.fail("%s", why)
		j.leftOut = append(j.leftOut, why)
	}
	return true
}

// deniesAllOf reports whether denials leave the site without any image that the revision has of a repository.
func (p *reconcilePass) deniesAllOf(j *rolloutJob, repo meta.RepoName) bool {
	if len(j.denied) == 0 || !j.repos.Served[repo] {
		return false
	}
	return !slices.ContainsFunc(j.images, func(i sites.Image) bool {
		return i.Repository == repo && !p.withdrawn[i.Ref()] && !slices.Contains(j.denied, i.Ref())
	})
}

// lacksOnlyDenied reports whether images are missing, but none is to be downloaded.
func (p *reconcilePass) lacksOnlyDenied() bool {
	return slices.ContainsFunc(p.jobs, func(j *rolloutJob) bool { return len(j.denied) > 0 }) &&
		!slices.ContainsFunc(p.jobs, func(j *rolloutJob) bool { return len(j.missing) > 0 })
}

// onlyLeftOut returns why images are denied, or nil if the site also has another problem.
func (p *reconcilePass) onlyLeftOut() (all []string) {
	for _, j := range p.jobs {
		if p.report.Problem != "" || len(j.report.Problems) > len(j.leftOut) {
			return nil
		}
		all = append(all, j.leftOut...)
	}
	return all
}
