package catalog

import (
	"context"
	"errors"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
)

// attachedElsewhere returns the tags of repo that are attached to images of other repositories, as with
// COSIGN_REPOSITORY. Only repositories that the viewer may see count. Otherwise a user could push such a tag to learn
// whether a hidden repository has a digest (I7).
func attachedElsewhere(ctx context.Context, db *meta.DB, v api.Viewer, repo meta.RepoName) (map[meta.Tag]bool, error) {
	sought, err := absentSubjects(db, repo)
	if err != nil {
		return nil, err
	}
	attached := map[meta.Tag]bool{}
	for last, more := "", true; more && len(sought) > 0; {
		var others []meta.RepoName
		if others, more, err = db.Repositories(last, readMax); err != nil {
			return nil, err
		}
		for _, other := range others {
			last = string(other)
			found, err := sought.visibleIn(ctx, db, v, other)
			if err != nil {
				return nil, err
			}
			for _, d := range found {
				for _, tag := range meta.AttachedTags(d) {
					attached[tag] = true
				}
				delete(sought, d)
			}
		}
	}
	return attached, nil
}

// subjects is a set of images to which tags are attached.
type subjects map[digest.Digest]bool

// absentSubjects returns the subjects of a repository's tags that it lacks, and that another repository may have.
// Usually there are none, so no other repository is read.
func absentSubjects(db *meta.DB, repo meta.RepoName) (subjects, error) {
	const prefix = "sha" // of all attached tags
	absent := subjects{}
	err := db.EachTag(repo, prefix, meta.UseFacts{Attached: true}, func(u meta.ImageUse) bool {
		if d := u.Tag.AttachedTo(); d != "" && !u.Attached {
			absent[d] = true
		}
		return strings.HasPrefix(string(u.Tag), prefix)
	})
	if err != nil {
		return nil, err
	}
	for d := range absent {
		known, err := db.KnowsManifest(d)
		if err != nil {
			return nil, err
		}
		_, _, err = db.StatManifest(repo, d)
		if namesOwnImage := err == nil; namesOwnImage || !known {
			delete(absent, d)
		} else if !meta.Absent(err) {
			return nil, err
		}
	}
	return absent, nil
}

// visibleIn returns the subjects that a repository has, or none if the viewer may not see it.
func (s subjects) visibleIn(
	ctx context.Context, db *meta.DB, v api.Viewer, repo meta.RepoName,
) (found []digest.Digest, err error) {
	images, err := db.Places([]meta.RepoName{repo})
	for d := range images {
		if s[d] {
			found = append(found, d)
		}
	}
	if err = errors.Join(err, ctx.Err()); err != nil || len(found) == 0 {
		return nil, err
	}
	if may, err := mayPull(ctx, v, repo); err != nil || !may {
		return nil, err
	}
	return found, nil
}
