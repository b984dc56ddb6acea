package ready

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/openshift/release"
	"skerry.dev/skerry/appliance/openshift/updates"
)

func checkVersions(versions []string) error {
	for _, v := range versions {
		if err := release.CheckVersion(v); err != nil {
			return fmt.Errorf("%w: %w", api.ErrInvalid, err)
		}
	}
	return nil
}

func compare(a, b string) int { return semver.Compare("v"+a, "v"+b) }

// channelOf returns a channel for a version. It prefers the channel like, and then the same kind of channel for the
// minor version. like may be empty.
func (k *readinessCheck) channelOf(like, version, architecture string) string {
	kind, _, _ := strings.Cut(like, "-")
	minor := release.MinorOf(version)
	names := []string{like, kind + "-" + minor, "stable-" + minor}
	if data := k.view.Data; data != nil {
		names = append(names, "fast-"+minor, "candidate-"+minor)
		for _, name := range append(names, data.Channels(architecture, version)...) {
			if data.Has(name, architecture, version) {
				return name
			}
		}
	}
	switch {
	case strings.HasSuffix(like, "-"+minor):
		return like
	case kind == "" || kind == "eus": // only every second minor version has such a channel
		return names[2]
	}
	return names[1]
}

// checkService lists the reasons why the update service is off.
func (k *readinessCheck) checkService() {
	for _, l := range k.view.Lacks {
		if l.Kind == updates.LackGraphData {
			k.missGraphData(l.Image, l.Why)
		} else {
			k.addProblem("the update service is off, because of %s: %s", l.Image, l.Why)
		}
	}
}

func (k *readinessCheck) missGraphData(name, why string) {
	k.addMissing(api.Missing{
		Kind: api.MissingGraphData, Name: name, Reason: why, Releases: api.NeededReleases{Graph: true},
	})
}

// checkUpdate checks all that an update to a version needs.
func (k *readinessCheck) checkUpdate(ctx context.Context, version string) error {
	k.checkService()
	if k.cluster == nil || k.cluster.Version == nil || k.cluster.Version.Version == "" {
		return k.checkAlone(ctx, version)
	}
	now := k.cluster.Version
	architecture := k.cluster.architecture
	if compare(version, now.Version) < 0 {
		k.addProblem("the cluster runs %s already, and no update leads back to %s: name a later version",
			now.Version, version)
		return nil
	}
	channel := k.channelOf(now.Channel, version, architecture)
	known := k.checkKnown(version, architecture)
	w := pathRequest(channel, now.Version, version, architecture)
	if known && !k.view.Data.Has(channel, architecture, now.Version) { // a bundle then adds the path across channels
		first := k.channelOf(now.Channel, now.Version, architecture)
		w.fetch.Channels = []api.NeededChannel{
			{Name: first, MinVersion: now.Version, MaxVersion: now.Version, ShortestPath: true},
			{Name: channel, MinVersion: version, MaxVersion: version, ShortestPath: true},
		}
	}
	if known && channel != now.Channel && now.Channel != "" {
		k.addProblem("the cluster's channel %s does not have %s: run oc adm upgrade channel %s when the cluster runs a "+
			"version of that channel", now.Channel, version, channel)
	}
	if version == now.Version {
		_, err := k.checkVersion(ctx, version, w)
		return err
	}
	way, err := k.updatePath(ctx, now.Version, version, w)
	if err != nil {
		return err
	}
	return k.checkWay(ctx, now.Version, version, way, w)
}

// checkKnown reports whether the graph data have a version. If they are here without it, newer ones are missing.
func (k *readinessCheck) checkKnown(version, architecture string) bool {
	if k.view.Data == nil {
		return false
	}
	known := len(k.view.Data.Channels(architecture, version)) > 0
	if !known {
		k.missGraphData("with "+version, "no channel of the graph data here has that version")
	}
	return known
}

// checkAlone checks a version for each architecture that is here, because no cluster tells the architecture.
func (k *readinessCheck) checkAlone(ctx context.Context, version string) error {
	var here []string
	for _, architecture := range []string{defaultArchitecture, "arm64", "ppc64le", "s390x", release.Multi} {
		r, err := k.view.Find(ctx, version, architecture)
		if err != nil {
			return err
		}
		if r != nil {
			here = append(here, architecture)
		}
	}
	if len(here) == 0 {
		here = []string{defaultArchitecture}
	}
	k.addNote("no OpenShift cluster reports its version, so the releases on the way are not checked")
	for _, architecture := range here {
		k.checkKnown(version, architecture)
		w := pathRequest(k.channelOf("", version, architecture), version, version, architecture)
		if _, err := k.checkVersion(ctx, version, w); err != nil {
			return err
		}
	}
	return nil
}

// updatePath returns a path of updates through the releases here, in the channels from which w fetches releases.
func (k *readinessCheck) updatePath(ctx context.Context, from, to string, w releaseRequest) (updates.Way, error) {
	var names []string
	for _, c := range w.fetch.Channels {
		names = append(names, c.Name)
	}
	q := release.Query{Channel: names[0], Architecture: w.architecture, Version: from}
	return k.view.Path(ctx, q, to, names[1:]...)
}

// checkWay checks the releases on a path. If no path was found, it checks the last release.
func (k *readinessCheck) checkWay(ctx context.Context, from, to string, way updates.Way, w releaseRequest) error {
	if !way.Found {
		here, err := k.checkVersion(ctx, to, w)
		if here {
			k.addMissingRelease("between "+from+" and "+k.label(to, w), "with the releases here, no updates lead from the one "+
				"to the other", w)
		}
		return err
	}
	path := []string{from}
	for _, r := range way.Releases {
		path = append(path, r.Version)
		if err := k.checkRelease(ctx, r, w); err != nil {
			return err
		}
	}
	if !slices.ContainsFunc(k.answer.Paths, func(known []string) bool { return slices.Equal(known, path) }) {
		k.answer.Paths = append(k.answer.Paths, path)
	}
	for _, r := range way.Risks {
		k.addNote(fmt.Sprintf("the update from %s to %s has the known risk %s %s", r.From, r.To, r.Name, r.URL))
	}
	return nil
}
