package imageset

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/payload"
)

// configuration is an ImageSetConfiguration, v1alpha2 or v2alpha1. Fields that do not matter for a bundle have the type
// any, so that they are accepted with any content.
type configuration struct {
	APIVersion    string `json:"apiVersion"`
	Kind          string `json:"kind"`
	Metadata      any    `json:"metadata"`
	ArchiveSize   int64  `json:"archiveSize"` // the size of a part, in GiB
	StorageConfig any    `json:"storageConfig"`
	Mirror        struct {
		Platform         platform   `json:"platform"`
		Operators        []operator `json:"operators"`
		AdditionalImages []image    `json:"additionalImages"`
		Helm             helm       `json:"helm"`
		BlockedImages    []image    `json:"blockedImages"`
		Samples          []any      `json:"samples"`
	} `json:"mirror"`
}

type image struct {
	Name       string         `json:"name"`
	TargetRepo string         `json:"targetRepo"`
	TargetTag  string         `json:"targetTag"`
	Platforms  []platformSpec `json:"platforms"`
	// LocalFirst gives a name without a host the meaning that it has in a text file: this registry, then Docker Hub.
	// The field is Skerry's own.
	LocalFirst bool `json:"localFirst"`
}

// listedName returns the name that an entry of additionalImages would have in a text file.
func (i image) listedName() string {
	if i.LocalFirst || strings.HasPrefix(i.Name, "/") {
		return i.Name
	}
	return qualifiedName(i.Name)
}

// platformSpec is a platform to take from a multi-platform image.
type platformSpec struct {
	OS           string `json:"os"`
	Architecture string `json:"architecture"`
	Variant      string `json:"variant"`
}

// add adds images for the given platforms, or for all platforms if the list is empty.
func (s *Set) add(of []platformSpec, images ...string) error {
	platforms, err := platformsOf(of)
	if err != nil {
		return err
	}
	for _, image := range images {
		s.Add(image, platforms)
	}
	return nil
}

func platformsOf(targets []platformSpec) (platforms []bundle.Platform, err error) {
	platforms = make([]bundle.Platform, len(targets))
	for i, t := range targets {
		name := strings.TrimSuffix(cmp.Or(t.OS, "linux")+"/"+t.Architecture+"/"+t.Variant, "/")
		if platforms[i], err = bundle.ParsePlatform(name); err != nil {
			return nil, err
		}
	}
	return platforms, nil
}

func (c *configuration) resolve(ctx context.Context, s *Set, files Files, u Updates, from Extender) error {
	m := &c.Mirror
	for _, i := range m.AdditionalImages {
		if strings.HasPrefix(i.Name, "oci:") {
			return fmt.Errorf("mirror.additionalImages: %s: unlike oc-mirror, Skerry reads no directory here: load it "+
				"with skerry bundle load, and name the image in this registry as an argument", i.Name)
		}
		if i.TargetRepo != "" || i.TargetTag != "" {
			s.note("%s: targetRepo and targetTag: it keeps the name that it has", i.Name)
		}
		if err := s.add(i.Platforms, i.listedName()); err != nil {
			return fmt.Errorf("mirror.additionalImages: %s: %w", i.Name, err)
		}
	}
	if len(m.Samples) > 0 {
		s.note("mirror.samples: name the images in additionalImages")
	}
	if err := m.Platform.resolve(ctx, s, files, u); err != nil {
		return err
	}
	if err := resolveOperators(ctx, s, m.Operators, files, from); err != nil {
		return err
	}
	if err := m.Helm.resolve(ctx, s, u); err != nil {
		return fmt.Errorf("mirror.helm: %w", err)
	}
	return nil
}

func (s *Set) note(format string, args ...any) {
	s.Notes = append(s.Notes, fmt.Sprintf(format, args...))
}

// releaseImages returns the images of which a release consists, from the image stream in the release image.
func releaseImages(ctx context.Context, files Files, release string) (all []string, err error) {
	err = files(ctx, release, nil, "release-manifests", func(name string, r io.Reader) error {
		if name != payload.References {
			return nil
		}
		if all, err = payload.Components(r); err != nil {
			return err
		}
		return fs.SkipAll
	})
	if err == nil && len(all) == 0 {
		err = payload.ErrNoRelease
	}
	if err != nil {
		return nil, fmt.Errorf("mirror.platform: %s: %w", release, err)
	}
	return all, nil
}
