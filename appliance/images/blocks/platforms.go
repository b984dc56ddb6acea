package blocks

import (
	"path"
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/oci/manifest"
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

// addPlatforms adds the entries of an index, and those of the indexes within it.
func (o Operator) addPlatforms(result *api.Blocked, repos []meta.RepoName) error {
	queue, found, err := o.entries(result.Digest, repos)
	if err != nil {
		return err
	}
	if !found {
		result.Warnings = append(result.Warnings, "no repository has this digest, so its platforms are unknown; "+
			"if it is a multi-platform image, also block the digest of each platform")
	}
	for seen := map[digest.Digest]bool{}; len(queue) > 0; queue = queue[1:] {
		next := queue[0]
		if seen[next.Digest] {
			continue
		}
		seen[next.Digest] = true
		result.Platforms = append(result.Platforms, next)
		nested, _, err := o.entries(next.Digest, repos)
		if err != nil {
			return err
		}
		queue = append(queue, nested...)
	}
	return nil
}

// entries returns the entries of a manifest in any repository. It prefers a stored manifest, because the record of a
// deleted one has only the digests of the entries.
func (o Operator) entries(d digest.Digest, repos []meta.RepoName) (all []api.BlockedPlatform, found bool, err error) {
	if known, err := o.Meta.KnowsManifest(d); err != nil || !known {
		return nil, false, err
	}
	for _, repo := range repos {
		if m, err := o.Meta.Manifest(repo, d); !meta.Absent(err) {
			return platformsIn(m.Payload), true, err
		}
	}
	for _, repo := range repos {
		if m, err := o.Meta.DeletedManifest(repo, d); !meta.Absent(err) {
			for _, child := range m.Children {
				all = append(all, api.BlockedPlatform{Digest: child})
			}
			return all, true, err
		}
	}
	return nil, false, nil
}

// platformsIn returns the entries of an index that can run. It leaves out attestations, because a repaired index that
// reuses an unblocked platform also reuses the attestation of that platform.
func platformsIn(payload []byte) (all []api.BlockedPlatform) {
	for _, entry := range manifest.Stored(payload).Manifests {
		if graph.IsAttestation(entry) || graph.IsCacheBlob(entry) {
			continue
		}
		blocked := api.BlockedPlatform{Digest: entry.Digest}
		if p := entry.Platform; p != nil {
			blocked.Platform = path.Join(p.OS, p.Architecture, p.Variant)
		}
		all = append(all, blocked)
	}
	return all
}
