package updates

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/images/whole"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/oci/payload"
	"skerry.dev/skerry/meta"
)

// A Count says how many of the needed things are here.
type Count struct{ Needed, Here int }

// A Report says what a release lacks. A release that lacks nothing is ready.
type Report struct {
	Images     Count // the release image and its components
	Signatures Count // one GPG signature, and a sigstore signature for each image that the release's policy names
	Lacks      []Lack
}

// add counts a needed thing, which is here if l.Why is empty.
func (r *Report) add(c *Count, l Lack) {
	c.Needed++
	if l.Why == "" {
		c.Here++
	} else {
		r.Lacks = append(r.Lacks, l)
	}
}

// Check returns what a release of this View lacks. An error means that the answer is unknown.
func (v *View) Check(ctx context.Context, r *Release) (report Report, err error) {
	if report, known := v.reports[r]; known {
		return report, nil
	}
	gpg := Lack{Kind: LackReleaseSignature, Image: r.Image}
	switch {
	case v.Applied && !slices.Contains(v.spec.Repositories, string(r.Repository)):
		gpg.Why = "it does not count in " + string(r.Repository) + ": add that name to spec.repositories of " + objectName
	case len(r.signatures) == 0:
		gpg.Why = cmp.Or(r.unsigned, whole.Absent)
	}
	report.add(&report.Signatures, gpg)
	if r.info == nil {
		report.add(&report.Images, Lack{LackImage, r.Image, r.problem})
		return report, nil
	}
	own := requiredImage{naming.Origin(string(r.Repository)), r.Digest, r.Image, []meta.RepoName{r.Repository}}
	if err := v.checkImage(ctx, r, own, &report); err != nil {
		return Report{}, err
	}
	places := map[string][]meta.RepoName{}
	for _, component := range r.Components {
		name, d, _ := strings.Cut(component, "@")
		if digest.Digest(d).Validate() != nil {
			report.add(&report.Images, Lack{LackImage, component, "the release does not name it by a digest"})
			continue
		}
		if places[name] == nil {
			places[name] = v.places(name, r.Repository)
		}
		if err := v.checkImage(ctx, r, requiredImage{name, digest.Digest(d), component, places[name]}, &report); err != nil {
			return Report{}, err
		}
	}
	v.reports[r] = report
	return report, nil
}

// places returns the repositories in which components of a source count. Other repositories never do, because the
// mirrors of a cluster may not lead there.
func (v *View) places(source string, home meta.RepoName) (all []meta.RepoName) {
	for _, name := range slices.Concat(payload.Places(source, string(home)), v.spec.Repositories) {
		if !slices.Contains(all, meta.RepoName(name)) {
			all = append(all, meta.RepoName(name))
		}
	}
	return all
}

// A requiredImage is an image that a release needs.
type requiredImage struct {
	name   string // the repository that machines ask for; "" if it is that of this registry
	digest digest.Digest
	shown  string
	places []meta.RepoName
}

// checkImage adds an image and its signature to a report. Both must be in one repository, because a machine reads the
// signature where it has found the image.
func (v *View) checkImage(ctx context.Context, r *Release, n requiredImage, report *Report) error {
	needsSignature := r.info.policy.Covers(n.name, n.digest)
	image, signature := whole.Absent, whole.Absent
	for _, repo := range n.places {
		why, err := v.Image(ctx, repo, n.digest, r.architectures)
		if err != nil {
			return err
		}
		if why == whole.Absent || why != "" && image == "" {
			continue
		}
		image, signature = why, ""
		if needsSignature {
			if signature, err = v.sigstore(ctx, r, n, repo); err != nil {
				return err
			}
		}
		if image == "" && signature == "" {
			break
		}
	}
	report.add(&report.Images, Lack{LackImage, n.shown, image})
	if needsSignature {
		report.add(&report.Signatures, Lack{LackSignature, n.shown, signature})
	}
	return nil
}
