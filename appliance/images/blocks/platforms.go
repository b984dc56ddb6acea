package blocks

import (
	"slices"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/meta"
)

// repositories returns all repositories, including those that have only deleted images. It also includes the repository
// in name, because pods may still run a collected image.
func (o Operator) repositories(name imageName) (all []meta.RepoName, err error) {
	stored, err := o.Meta.RepositoriesUnder("")
	for _, r := range stored {
		all = append(all, r.Name)
	}
	if name.repo != "" && !slices.Contains(all, name.repo) {
		all = append(all, name.repo)
	}
	return all, err
}

// addPlatforms adds the platforms of the image, or a warning if they are unknown.
func (o Operator) addPlatforms(result *api.Blocked) error {
	platforms, found, err := objects.PlatformsToBlock(o.Meta.DB, result.Digest)
	if err != nil {
		return err
	}
	result.Platforms = platforms
	if !found {
		result.Warnings = append(result.Warnings, objects.UnknownPlatforms)
	}
	return nil
}
