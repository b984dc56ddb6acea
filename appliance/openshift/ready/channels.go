package ready

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/payload"
	"skerry.dev/skerry/appliance/openshift/release"
	"skerry.dev/skerry/appliance/openshift/updates"
)

// checkReleases checks the releases that an ImageSetConfiguration selects. The update service may be off.
func (k *readinessCheck) checkReleases(ctx context.Context, q api.NeededReleases) error {
	for _, c := range q.Channels {
		if err := release.Check([]release.Channel{release.Channel(c)}); err != nil {
			return fmt.Errorf("%w: mirror.platform.channels: %w", api.ErrInvalid, err)
		}
	}
	if q.Graph || q.Release == "" && slices.ContainsFunc(q.Channels, isRange) {
		k.needGraphData()
	}
	if q.Release != "" {
		return k.checkNamed(ctx, q)
	}
	if len(q.Architectures) == 0 {
		q.Architectures = []string{defaultArchitecture}
	}
	for _, architecture := range q.Architectures {
		if err := k.checkChannels(ctx, q, architecture); err != nil {
			return err
		}
	}
	return nil
}

func isRange(c api.NeededChannel) bool { return c.MinVersion == "" || c.MinVersion != c.MaxVersion }

// needGraphData lists the graph data if they are missing. Without an UpdateGraph, those of the last bundle count.
func (k *readinessCheck) needGraphData() {
	at := slices.IndexFunc(k.view.Lacks, func(l updates.Lack) bool { return l.Kind == updates.LackGraphData })
	if at >= 0 {
		k.missGraphData(k.view.Lacks[at].Image, k.view.Lacks[at].Why)
	} else if k.view.Data == nil {
		k.missGraphData(payload.GraphDataRepository+":"+payload.GraphDataTag, api.ReasonAbsent)
	}
}

// checkNamed checks the release of mirror.platform.release.
func (k *readinessCheck) checkNamed(ctx context.Context, q api.NeededReleases) error {
	i, err := parseImage(q.Release, q.Platforms)
	if err != nil {
		return fmt.Errorf("%w: mirror.platform.release: %w", api.ErrInvalid, err)
	}
	w := releaseRequest{
		defaultArchitecture, api.NeededReleases{Release: q.Release, Platforms: q.Platforms, KubeVirt: q.KubeVirt},
	}
	f, err := k.find(ctx, i, append(k.candidateRepos(i), "openshift/release-images")) // the place of oc-mirror
	if err != nil {
		return err
	}
	var r *updates.Release
	if f.why == "" {
		if r, err = k.view.Open(ctx, f.repo, f.digest); err != nil {
			return err
		}
	}
	if r == nil {
		k.addMissingRelease(q.Release, cmp.Or(f.why, "the image is not an OpenShift release"), w)
		return nil
	}
	w.architecture = r.Architecture
	return k.checkRelease(ctx, r, w)
}

// checkChannels checks the releases of each channel, and the path across the channels.
func (k *readinessCheck) checkChannels(ctx context.Context, q api.NeededReleases, architecture string) error {
	w := releaseRequest{architecture, api.NeededReleases{
		Architectures: []string{architecture}, Platforms: q.Platforms, KubeVirt: q.KubeVirt,
	}}
	var low, high string
	for _, c := range q.Channels {
		c.ShortestPath = c.ShortestPath || q.Graph && !isRange(c) // a bundle then asks the same service as before
		w.fetch.Channels = []api.NeededChannel{c}
		versions := k.versionsOf(c, architecture)
		if len(versions) == 0 {
			continue
		}
		if err := k.checkChannel(ctx, c, versions, w); err != nil {
			return err
		}
		if low == "" || compare(versions[0], low) < 0 {
			low = versions[0]
		}
		if end := versions[len(versions)-1]; high == "" || compare(end, high) > 0 {
			high = end
		}
	}
	if len(q.Channels) < 2 || low == high {
		return nil
	}
	w.fetch.Channels = q.Channels
	way, err := k.updatePath(ctx, low, high, w)
	if err != nil {
		return err
	}
	if !way.Found && repeats(q.Channels) {
		k.addNote(fmt.Sprintf("with the releases here, no updates lead from %s to %s", low, k.label(high, w)))
		return nil
	}
	return k.checkWay(ctx, low, high, way, w)
}

// repeats reports whether a channel is named twice. Such a file lists single releases, and asks for no path.
func repeats(channels []api.NeededChannel) bool {
	names := map[string]bool{}
	for _, c := range channels {
		names[c.Name] = true
	}
	return len(names) < len(channels)
}

// versionsOf returns the versions in the range of a channel, oldest first. If the graph data cannot tell them, it
// returns the ends that the channel names.
func (k *readinessCheck) versionsOf(c api.NeededChannel, architecture string) (versions []string) {
	if data := k.view.Data; data != nil && isRange(c) {
		var nodes []release.Node
		for _, v := range data.Versions(c.Name, architecture) {
			nodes = append(nodes, release.Node{Version: v})
		}
		all := release.Channel(c)
		all.ShortestPath = false
		selected, err := release.Select([]release.Channel{all}, func(name string) (*release.Graph, error) {
			return data.Answer(release.Query{Channel: name, Architecture: architecture}, nodes).Graph(), nil
		})
		if err == nil {
			for _, r := range selected[0].Releases {
				versions = append(versions, r.Version)
			}
			return withEnds(c, versions)
		}
		k.missGraphData("with "+c.Name, err.Error())
	}
	return slices.Compact(slices.DeleteFunc([]string{c.MinVersion, c.MaxVersion}, func(v string) bool { return v == "" }))
}

// withEnds returns the versions of a range that count. A range may end at any number, but a path ends at releases.
func withEnds(c api.NeededChannel, versions []string) []string {
	if !c.ShortestPath {
		return versions
	}
	return slices.Compact([]string{cmp.Or(c.MinVersion, versions[0]), cmp.Or(c.MaxVersion, versions[len(versions)-1])})
}

// checkChannel checks the versions of a channel, or the path between its two versions.
func (k *readinessCheck) checkChannel(
	ctx context.Context, c api.NeededChannel, versions []string, w releaseRequest,
) error {
	path := c.ShortestPath && len(versions) == 2
	for n, v := range versions {
		if path && n == 1 {
			way, err := k.updatePath(ctx, versions[0], v, w)
			if err != nil {
				return err
			}
			return k.checkWay(ctx, versions[0], v, way, w)
		}
		if _, err := k.checkVersion(ctx, v, w); err != nil {
			return err
		}
	}
	return nil
}
