package ready

import (
	"context"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/images/whole"
	"skerry.dev/skerry/appliance/openshift/release"
	"skerry.dev/skerry/appliance/openshift/updates"
	"skerry.dev/skerry/kube/usage"
)

// defaultArchitecture is the architecture of releases if none is named or known.
const defaultArchitecture = "amd64"

// A releaseRequest is the reason why releases are checked.
type releaseRequest struct {
	architecture string
	fetch        api.NeededReleases // what brings these releases
}

// label returns the version of a release for a message. It names the architecture where that is not obvious.
func (k *readinessCheck) label(version string, w releaseRequest) string {
	if w.architecture == defaultArchitecture || k.cluster != nil && w.architecture == k.cluster.architecture {
		return version
	}
	return version + " (" + w.architecture + ")"
}

// checkVersion checks the release of a version, and reports whether its image is here.
func (k *readinessCheck) checkVersion(ctx context.Context, version string, w releaseRequest) (bool, error) {
	r, err := k.view.Find(ctx, version, w.architecture)
	if err != nil {
		return false, err
	}
	if r == nil {
		k.addMissingRelease(k.label(version, w), api.ReasonAbsent, w)
		return false, nil
	}
	return true, k.checkRelease(ctx, r, w)
}

// addMissingRelease lists a release that is not here. It counts as one item, because it cannot tell its components.
func (k *readinessCheck) addMissingRelease(name, why string, w releaseRequest) {
	if !k.checked[name] {
		k.checked[name] = true
		k.answer.Count("Release "+name, false)
		k.addMissing(api.Missing{Kind: api.MissingRelease, Name: name, Reason: why, Releases: w.fetch})
	}
}

// checkRelease checks the components and the signatures of a release, as the update service does.
func (k *readinessCheck) checkRelease(ctx context.Context, r *updates.Release, w releaseRequest) error {
	if k.checked[r.Image] {
		return nil
	}
	k.checked[r.Image] = true
	report, err := k.view.Check(ctx, r)
	if err != nil {
		return err
	}
	name := k.label(r.Version, w)
	k.locate(r.Image, r.Repository, r.Digest)
	k.answer.Add("Release "+name, report.Images.Needed, report.Images.Here)
	k.answer.Add(partSignatures, report.Signatures.Needed, report.Signatures.Here)
	for _, l := range report.Lacks {
		m := api.Missing{Kind: api.MissingSignature, Name: l.Image, Reason: l.Why, NeededBy: []string{"release " + name}}
		switch l.Kind {
		case updates.LackImage:
			m.Kind = api.MissingImage
		case updates.LackReleaseSignature:
			m.Kind = api.MissingReleaseSignature
		}
		if i, err := parseImage(l.Image, nil); err == nil && l.Image != r.Image {
			m.Image = k.source(i, w.fetch.Platforms)
		} else {
			m.Releases = w.fetch
		}
		k.addMissing(m)
	}
	if !k.view.Applied {
		k.addNote("GPG signatures are not verified, because no UpdateGraph names the keys")
	}
	if k.cluster == nil || k.cluster.Version == nil || w.architecture != k.cluster.architecture {
		return nil
	}
	return k.checkInCluster(ctx, r, report, w)
}

// checkInCluster checks that the cluster can verify a release, and that its machines can pull all images that are here.
func (k *readinessCheck) checkInCluster(
	ctx context.Context, r *updates.Release, report updates.Report, w releaseRequest,
) error {
	c := k.cluster
	needed := r.Signed && r.Version != c.Version.Version && !c.Version.SignatureStores
	if needed && c.Unread[usage.PartSignatures] == nil && !slices.Contains(c.Signed, r.Digest.String()) {
		k.addProblem("the cluster does not have the signature of %s: %s", r.Version, applyNodeConfig)
	}
	names := slices.DeleteFunc(append([]string{r.Image}, r.Components...), func(name string) bool {
		lacks := func(l updates.Lack) bool { return l.Kind == updates.LackImage && l.Image == name }
		return slices.ContainsFunc(report.Lacks, lacks)
	})
	pulls, err := parallel(ctx, len(names), func(ctx context.Context, n int) (pullResult, error) {
		return k.pull(ctx, names[n])
	})
	if err != nil {
		return err
	}
	for n, p := range pulls {
		switch {
		case p.skipped != "", p.image.host == "": // without a host, the service gives the name of this registry
			continue
		case p.why == whole.Absent: // it is here, but not where the mirrors lead
			p.host = ""
		case p.why != "":
			k.addMissing(api.Missing{
				Kind: api.MissingImage, Name: names[n], Reason: p.why, NeededBy: []string{"release " + r.Version},
				Releases: w.fetch,
			})
		}
		k.recordRoute(k.cluster.certain, p)
	}
	return nil
}

// ownRelease returns the images of the release that the cluster runs, and sets the architecture of the cluster.
func (k *readinessCheck) ownRelease(ctx context.Context) (uses []usage.Use, err error) {
	c := k.cluster
	if c.Version == nil {
		return nil, nil
	}
	c.architecture = defaultArchitecture
	if c.Version.Multi {
		c.architecture = release.Multi
	} else if len(c.Platforms) > 0 {
		c.architecture = strings.TrimPrefix(c.Platforms[0], "linux/")
	}
	if c.Version.Image == "" {
		return nil, nil
	}
	by := []string{"release " + c.Version.Version}
	uses = []usage.Use{{Image: c.Version.Image, By: by}}
	p, err := k.pull(ctx, c.Version.Image)
	if err != nil || p.lookupResult.digest == "" || p.why == whole.Absent {
		return uses, err
	}
	r, err := k.view.Open(ctx, p.repo, p.lookupResult.digest)
	if r == nil {
		return uses, err
	}
	c.architecture = r.Architecture
	for _, component := range r.Components {
		uses = append(uses, usage.Use{Image: component, By: by})
	}
	return uses, nil
}

// ownReleaseRequest returns the request for the release that the cluster runs.
func (k *readinessCheck) ownReleaseRequest() releaseRequest {
	v := k.cluster.Version
	architecture := k.cluster.architecture
	return pathRequest(k.channelOf(v.Channel, v.Version, architecture), v.Version, v.Version, architecture)
}

// pathRequest returns the request for the shortest path between two versions of a channel.
func pathRequest(channel, from, to, architecture string) releaseRequest {
	return releaseRequest{architecture, api.NeededReleases{
		Channels:      []api.NeededChannel{{Name: channel, MinVersion: from, MaxVersion: to, ShortestPath: true}},
		Architectures: []string{architecture},
	}}
}
