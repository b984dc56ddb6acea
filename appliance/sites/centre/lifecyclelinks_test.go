package centre_test

import (
	"slices"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
)

// checkLinks checks that each repository has only the blobs of its images, including those that can be undeleted. All
// leases must have ended before the last collection.
func (l *lifecycle) checkLinks(p *place) {
	for _, repo := range []meta.RepoName{ownRepo, cachedRepo} {
		for blob, needed := range l.neededBlobs(p, repo) {
			if _, err := p.Meta.Blob(repo, blob); (err == nil) != needed {
				l.violate("property 7: %s needs the blob %.19s: %t, but the lookup returns %v", repo, blob, needed, err)
			}
		}
	}
}

// neededBlobs reports for each blob of the builds whether a repository needs it.
func (l *lifecycle) neededBlobs(p *place, repo meta.RepoName) map[digest.Digest]bool {
	deleted, err := p.Meta.DeletedManifests(repo)
	if !meta.Absent(err) {
		l.Must(err)
	}
	needed := map[digest.Digest]bool{}
	for _, b := range l.builds {
		for _, image := range b.Platforms() {
			has := p.now.has(sites.Ref{Repository: repo, Digest: image.Digest}) ||
				slices.ContainsFunc(deleted, func(d meta.Deleted) bool { return d.Digest == image.Digest })
			for _, blob := range image.Blobs {
				needed[blob.Digest] = needed[blob.Digest] || has
			}
		}
	}
	return needed
}
