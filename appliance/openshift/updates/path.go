package updates

import (
	"context"
	"slices"

	"skerry.dev/skerry/appliance/openshift/release"
)

// A Way is a path of updates.
type Way struct {
	Releases []*Release     // in the order of the updates, without the version at which the way begins
	Risks    []release.Risk // of the conditional updates on the way
	Found    bool           // the releases here connect both versions
	Offered  bool           // the service offers each of the updates
}

// Path returns a shortest way from q.Version to another version. It prefers a way that the service offers. Otherwise
// the way leads through releases that lack something, and [View.Check] tells what. Without graph data, Path knows no
// channels and no risks. The way may also lead through more channels than q.Channel; see [release.Join].
func (v *View) Path(ctx context.Context, q release.Query, to string, more ...string) (Way, error) {
	channels := append([]string{q.Channel}, more...)
	signed, err := v.list(ctx)
	if err != nil {
		return Way{}, err
	}
	// Only the releases on a way are checked, because a check of all releases may take seconds.
	for left := slices.Clone(signed); ; {
		w := v.search(q, to, channels, left)
		at, err := v.firstUnready(ctx, w.Releases)
		if err != nil {
			return Way{}, err
		}
		if !w.Found {
			break
		}
		if at < 0 {
			w.Offered = len(v.Lacks) == 0
			return w, nil
		}
		left = slices.DeleteFunc(left, func(r *Release) bool { return r == w.Releases[at] })
	}
	if w := v.search(q, to, channels, signed); w.Found {
		return w, nil
	}
	others, err := v.others(ctx, "")
	return v.search(q, to, channels, slices.Concat(signed, others)), err
}

// search returns a shortest way through the channels, as if all releases were ready.
func (v *View) search(q release.Query, to string, channels []string, releases []*Release) (w Way) {
	var nodes []release.Node
	first := map[string]*Release{}
	for _, r := range releases {
		if r.Architecture == q.Architecture && r.info != nil && first[r.Version] == nil {
			first[r.Version], nodes = r, append(nodes, r.node(r.Image, true))
		}
	}
	g, _ := release.Join(channels, q.Version, to, func(channel string) (*release.Graph, error) { // never fails
		q.Channel = channel
		return v.Data.Answer(q, nodes).Graph(), nil
	})
	var steps []release.Release
	steps, w.Risks, w.Found = g.Path(q.Version, to)
	for _, step := range steps {
		w.Releases = append(w.Releases, first[step.Version])
	}
	return w
}

func (r *Release) node(image string, ready bool) release.Node {
	return release.Node{
		Version: r.Version, Payload: image, Metadata: r.info.Metadata, Previous: r.info.Previous, Ready: ready,
	}
}

// firstUnready returns the index of the first release that lacks something, or -1.
func (v *View) firstUnready(ctx context.Context, releases []*Release) (int, error) {
	for i, r := range releases {
		if report, err := v.Check(ctx, r); err != nil || len(report.Lacks) > 0 {
			return i, err
		}
	}
	return -1, nil
}

// Find returns the release of a version, or nil if it is not here. Of several, it prefers one that lacks nothing, and
// then one that is signed. It finds a release without a valid signature by its tag, such as 4.20.3-x86_64.
func (v *View) Find(ctx context.Context, version, architecture string) (*Release, error) {
	other := func(r *Release) bool { return r.Version != version || r.Architecture != architecture }
	all, err := v.list(ctx)
	if all = slices.DeleteFunc(slices.Clone(all), other); len(all) == 0 && err == nil {
		all, err = v.others(ctx, version+"-")
		all = slices.DeleteFunc(all, other)
	}
	if err != nil || len(all) == 0 {
		return nil, err
	}
	for _, r := range all {
		if report, err := v.Check(ctx, r); err != nil || len(report.Lacks) == 0 {
			return r, err
		}
	}
	return all[0], nil
}
