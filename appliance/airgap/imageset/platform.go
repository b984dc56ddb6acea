package imageset

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/openshift/release"
	"skerry.dev/skerry/appliance/remote"
)

const (
	// releaseRepository holds the release images of OpenShift, under tags of the form VERSION-ARCHITECTURE.
	releaseRepository = "quay.io/openshift-release-dev/ocp-release"
	// multi is the architecture of the releases whose images are indexes.
	multi = "multi"
	// releaseFolder has the objects that a release applies to a cluster.
	releaseFolder = "release-manifests"
	// objectBytesMax is the limit of Kubernetes for a ConfigMap.
	objectBytesMax = 1 << 20
)

// platform is the part of an ImageSetConfiguration that asks for releases of OpenShift.
type platform struct {
	Graph             bool             `json:"graph"`
	Channels          []releaseChannel `json:"channels"`
	Architectures     []string         `json:"architectures"`
	Platforms         []platformSpec   `json:"platforms"`
	Release           string           `json:"release"`
	TargetRepo        string           `json:"targetRepo"`
	KubeVirtContainer bool             `json:"kubeVirtContainer"`
}

type releaseChannel struct {
	Name         string `json:"name"`
	Type         string `json:"type"`
	MinVersion   string `json:"minVersion"`
	MaxVersion   string `json:"maxVersion"`
	ShortestPath bool   `json:"shortestPath"`
	Full         bool   `json:"full"`
}

// resolve adds the requested releases with their components and signatures, and the graph data. It adds a note for each
// option that a bundle does not support.
func (p platform) resolve(ctx context.Context, s *Set, files Files, from Updates) error {
	if p.TargetRepo != "" {
		s.note("mirror.platform.targetRepo: images keep the names that they have")
	}
	architectures, only, err := p.architectures()
	if err != nil {
		return err
	}
	u := &fetcher{Updates: from, set: s, files: files, asked: p.Graph, nodes: map[string]*release.Node{}}
	releases, err := p.releases(ctx, architectures, u)
	if err != nil {
		return fmt.Errorf("mirror.platform.channels: %w", err)
	}
	// The source may have only the wanted platforms of a release, so the files come from one of these.
	read := func(ctx context.Context, r string, _ []bundle.Platform, dir string, f func(string, io.Reader) error) error {
		return files(ctx, r, only, dir, f)
	}
	for _, r := range releases {
		if err := u.addRelease(ctx, read, r, only); err != nil {
			return err
		}
		if !p.KubeVirtContainer {
			continue
		}
		if err := s.addKubeVirt(ctx, read, r, machines(architectures, only)); err != nil {
			return fmt.Errorf("mirror.platform.kubeVirtContainer: %s: %w", r, err)
		}
	}
	if p.Graph {
		u.addGraphData(ctx)
	}
	if err := cmp.Or(ctx.Err(), u.addUpdateGraph(releases)); err != nil {
		return err
	}
	s.Summary, err = json.Marshal(u.summary)
	return err
}

// addRelease adds a release with its components and signatures.
func (ft *fetcher) addRelease(ctx context.Context, read Files, image string, only []bundle.Platform) error {
	components, err := releaseImages(ctx, read, image)
	if err != nil && ft.skerry != nil {
		return fmt.Errorf("%w; if the update service has the release, log in with podman login %s", err, ft.skerry.Host)
	}
	if err != nil {
		return err
	}
	images := append([]string{image}, components...)
	for _, one := range images {
		ft.set.Add(one, only)
	}
	ft.addSignatures(ctx, read, image)
	ft.mirrorComponents(image, components)
	return ft.set.requireSignatures(ctx, read, image, images)
}

// architectures returns the architectures of the releases, as update services name them. only has the platforms to
// take of each image, and is empty for all platforms.
func (p platform) architectures() (names []string, only []bundle.Platform, err error) {
	if len(p.Platforms) > 0 && len(p.Architectures) > 0 {
		return nil, nil, errors.New("mirror.platform has both architectures and platforms: remove one of them")
	}
	for _, t := range p.Platforms {
		if cmp.Or(t.OS, "linux") != "linux" {
			return nil, nil, fmt.Errorf("mirror.platform.platforms: %s/%s: releases are for linux", t.OS, t.Architecture)
		}
		one, err := bundle.ParsePlatform(strings.TrimSuffix("linux/"+t.Architecture+"/"+t.Variant, "/"))
		if err != nil {
			return nil, nil, fmt.Errorf("mirror.platform.platforms: %w", err)
		}
		names, only = []string{multi}, append(only, one)
	}
	for _, a := range p.Architectures {
		one, err := bundle.ParsePlatform(a)
		if err != nil {
			return nil, nil, fmt.Errorf("mirror.platform.architectures: %w", err)
		}
		if !slices.Contains(names, one.Architecture) {
			names = append(names, one.Architecture)
		}
	}
	if len(names) == 0 {
		names = []string{"amd64"}
	}
	return names, only, nil
}

// releaseArchitecture returns the name of an architecture in the tags and in the boot images of releases.
func releaseArchitecture(architecture string) string {
	return cmp.Or(map[string]string{"amd64": "x86_64", "arm64": "aarch64"}[architecture], architecture)
}

// releases returns the names of the requested release images.
func (p platform) releases(ctx context.Context, architectures []string, u *fetcher) (all []string, err error) {
	s := u.set
	if p.Release != "" {
		if len(p.Channels) > 0 {
			s.note("mirror.platform.channels: mirror.platform.release replaces them")
		}
		return []string{qualifiedName(p.Release)}, nil
	}
	var channels []release.Channel
	exact, byGraph := true, p.Graph
	for _, c := range p.Channels {
		if c.Type == "okd" {
			return nil, fmt.Errorf("%s: name the release image of OKD in mirror.platform.release", c.Name)
		}
		exact = exact && c.MinVersion != "" && c.MinVersion == c.MaxVersion
		byGraph = byGraph || c.ShortestPath
		channels = append(channels, release.Channel{
			Name: c.Name, MinVersion: c.MinVersion, MaxVersion: c.MaxVersion, ShortestPath: c.ShortestPath, Full: c.Full,
		})
	}
	err = release.Check(channels)
	// Exact versions may repeat a channel, and need a service only for the path across channels. A service that the
	// user has named is also asked if the file wants the graph.
	across := err == nil && len(channels) > 1
	ask := across || err == nil && len(channels) == 1 && u.Chosen && byGraph
	if exact && !ask {
		return u.exactReleases(channels, architectures), nil
	}
	if err != nil {
		return nil, err
	}
	return u.selectedReleases(ctx, channels, architectures, exact)
}

// selectedReleases returns the release images that the graphs have for the channels. If the default service fails,
// exact versions are fetched by their tags, and the set lacks the path between them.
func (ft *fetcher) selectedReleases(
	ctx context.Context, channels []release.Channel, architectures []string, exact bool,
) (all []string, err error) {
	for _, a := range architectures {
		images, err := ft.releases(ctx, channels, a)
		switch {
		case err != nil && exact && !ft.Chosen:
			ft.set.Lacking = append(ft.set.Lacking, fmt.Sprintf("the update path across the channels for %s: %v", a, err))
			images = ft.exactReleases(channels, []string{a})
		case err != nil:
			return nil, fmt.Errorf("for %s: %w", a, err)
		}
		all = append(all, images...)
	}
	return all, nil
}

// exactReleases returns the release images for channels with exact versions.
func (ft *fetcher) exactReleases(channels []release.Channel, architectures []string) (all []string) {
	for _, c := range channels {
		for _, a := range architectures {
			ft.show(release.Selection{Name: c.Name, Releases: []release.Release{{Version: c.MinVersion}}}, a)
			all = append(all, fmt.Sprintf("%s:%s-%s", releaseRepository, c.MinVersion, releaseArchitecture(a)))
		}
	}
	return all
}

// releases returns the release images that the graphs of one architecture have for the channels.
func (ft *fetcher) releases(
	ctx context.Context, channels []release.Channel, architecture string,
) (all []string, err error) {
	s := ft.set
	selections, err := release.Select(channels, func(channel string) (*release.Graph, error) {
		return ft.graph(ctx, channel, architecture, channels)
	})
	if err != nil {
		return nil, err
	}
	for _, one := range selections {
		ft.show(one, architecture)
		if one.Hole != "" {
			s.Lacking = append(s.Lacking, fmt.Sprintf("the update path of %s for %s: %s: choose other versions",
				one.Name, architecture, one.Hole))
		}
		for _, r := range one.Releases {
			repository, _, d, err := remote.Cut(r.Payload)
			if err != nil || d == "" {
				return nil, fmt.Errorf("%s: the update service names the image %.200q for %s: expected an image with a digest",
					one.Name, r.Payload, r.Version)
			}
			version, _, _ := strings.Cut(r.Version, "+") // a tag cannot have this sign
			image := fmt.Sprintf("%s:%s-%s@%s", qualifiedName(repository), version, releaseArchitecture(architecture), d)
			if !slices.Contains(all, image) {
				all = append(all, image)
			}
		}
	}
	return all, nil
}

// machines returns the architectures whose images for KubeVirt are wanted, by their names in the boot images.
func machines(architectures []string, only []bundle.Platform) (names []string) {
	for _, p := range only {
		names = append(names, releaseArchitecture(p.Architecture))
	}
	if len(names) > 0 {
		return names
	}
	if slices.Contains(architectures, multi) {
		return []string{"x86_64", "s390x"} // as oc-mirror
	}
	for _, a := range architectures {
		names = append(names, releaseArchitecture(a))
	}
	return names
}

// addKubeVirt adds the disk images for virtual machines that a release image names. If the release names none for the
// machines, the set lacks them.
func (s *Set) addKubeVirt(ctx context.Context, files Files, image string, machines []string) error {
	var disks map[string]string
	err := files(ctx, image, nil, releaseFolder, func(name string, r io.Reader) (err error) {
		if name != release.BootImagesFile {
			return nil
		}
		disks, err = release.KubeVirtImages(r)
		return cmp.Or(err, fs.SkipAll)
	})
	if err != nil {
		return err
	}
	before := len(s.Images)
	for _, m := range machines {
		if disk := disks[m]; disk != "" {
			s.Add(disk, nil)
		}
	}
	if len(s.Images) == before {
		s.Lacking = append(s.Lacking, fmt.Sprintf("the image for KubeVirt: %s names none for %s: remove "+
			"mirror.platform.kubeVirtContainer", image, strings.Join(machines, " or ")))
	}
	return nil
}
