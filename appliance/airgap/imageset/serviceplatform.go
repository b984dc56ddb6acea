package imageset

import (
	"cmp"
	"fmt"
	"slices"

	"skerry.dev/skerry/appliance/airgap/bundle"
)

// This file handles the platforms that Compose services and Quadlet units name (ADR 272).

// nativeArchitecture stands for the machine's architecture, if a service names only a system or a variant.
const nativeArchitecture = "native"

// setPlatform parses the platform of a service, which may be "". object names the service in a note.
func (s *collectedService) setPlatform(object, text string) {
	if slices.Contains([]string{"linux", "windows", "darwin"}, text) {
		text += "/" + nativeArchitecture
	}

	p, err := bundle.ParsePlatform(text)
	if err == nil {
		s.platform, s.pinned = p, true
	} else if text != "" {
		s.unknown = fmt.Sprintf("%s: its platform is unknown (%.200q); add that platform with --platform", object, text)
	}
}

// platformNotes returns the notes about services with unknown platforms. They matter only if f selects platforms.
func (f *File) platformNotes() (notes []string) {
	if len(f.Platforms) == 0 || f.collected == nil {
		return nil
	}
	for _, s := range f.collected.services {
		if s.unknown != "" {
			notes = appendNew(notes, s.unknown)
		}
	}
	return notes
}

// platformsOfServices returns the platforms for which services pull an image, on machines with f.Platforms.
func (f *File) platformsOfServices(image string) (all []bundle.Platform) {
	for _, p := range f.also[image] {
		if p.Architecture != nativeArchitecture {
			all = append(all, p)
			continue
		}
		for _, machine := range f.Platforms {
			machine.OS, machine.Variant = p.OS, cmp.Or(p.Variant, machine.Variant)
			all = append(all, machine)
		}
	}
	return all
}

// servicePlatforms returns the platforms that services name, by image. An override can have the platform without the
// image, so a platform applies to the services with the same name. But another directory may be another project. The
// platform counts there only if its own directory has no image for the service.
func (ic *imageCollector) servicePlatforms() map[string][]bundle.Platform {
	type place struct{ name, dir string }
	hasImage := map[place]bool{}
	for _, s := range ic.services {
		if len(s.images) > 0 {
			hasImage[place{s.name, s.dir}] = true
		}
	}

	byPlace, byName := map[place][]bundle.Platform{}, map[string][]bundle.Platform{}
	for _, s := range ic.services {
		switch at := (place{s.name, s.dir}); {
		case s.platform == bundle.Platform{}:
		case hasImage[at]:
			byPlace[at] = append(byPlace[at], s.platform)
		default:
			byName[s.name] = append(byName[s.name], s.platform)
		}
	}

	byImage := map[string][]bundle.Platform{}
	for _, s := range ic.services {
		for _, image := range s.images {
			byImage[image] = slices.Concat(byImage[image], byPlace[place{s.name, s.dir}], byName[s.name])
		}
	}
	return byImage
}

// pinnedImages returns the images that only services with a platform use. The platform of an override does not count,
// because some machines may run without that file.
func (ic *imageCollector) pinnedImages() map[string]bool {
	uses := map[string]int{}
	for _, image := range ic.images {
		uses[image]++
	}

	pinned := map[string]bool{}
	for _, s := range ic.services {
		for _, image := range s.images {
			if s.pinned {
				uses[image]--
			}
			pinned[image] = uses[image] == 0
		}
	}
	return pinned
}
