package imagestream

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/opencontainers/go-digest"
	imagev1 "github.com/openshift/api/image/v1"

	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/kube/owner"
	"skerry.dev/skerry/meta"
)

// Streams reads image streams for pulls and reports. It has no state, so every node can use it. All fields are
// required.
type Streams struct {
	Cluster *kube.Cluster
	Meta    *meta.Store
	Owners  *owner.Owners
	// Ours reports whether host is a name of this registry.
	Ours func(host string) bool
}

// A Found is an image of a stream, and where it can be fetched.
type Found struct {
	Digest digest.Digest
	Tag    meta.Tag // a tag that names the image now; empty if the image is only in the history
	// Giver is a repository here that has the image, and from which the stream may have it. It may be empty, or the
	// repository of the stream itself.
	Giver   meta.RepoName
	Sources []Source // outside of the stream, the best first
}

// Find asks the cluster for an image of the stream repo. With a tag, it is the image that the tag names now. Without a
// tag, it is the image with digest d, if that is in the history of the stream. The cluster must return the stream
// within the given time. Find returns [meta.ErrNotFound] if there is no such image, or if the repository is locked.
func (s Streams) Find(
	ctx context.Context, within time.Duration, repo meta.RepoName, tag meta.Tag, d digest.Digest,
) (Found, error) {
	asked, cancel := s.Cluster.Within(ctx, within)
	defer cancel()
	sameOwner := s.Owners.Tenure(repo.Namespace())
	live, err := read(asked, s.Cluster, repo)
	if err != nil {
		return Found{}, err
	}
	if tag != "" {
		d = newest(live, string(tag))
	}
	if !lists(live, d) {
		return Found{}, meta.ErrNotFound
	}
	if _, err = s.Owners.Verify(ctx, repo); owner.IsLocked(err) {
		return Found{}, errors.Join(meta.ErrNotFound, err)
	} else if err != nil {
		return Found{}, err
	}
	if !sameOwner() {
		return s.Find(ctx, within, repo, tag, d)
	}
	return s.find(ctx, live, cmp.Or(tag, namedBy(live, d)), d)
}

// find returns where an image that a stream lists can be fetched. The caller must have verified the owner.
func (s Streams) find(ctx context.Context, live *imagev1.ImageStream, tag meta.Tag, d digest.Digest) (Found, error) {
	giver, err := s.sourceRepo(ctx, live, d, map[meta.RepoName]bool{})
	return Found{Digest: d, Tag: tag, Giver: giver, Sources: sourcesOf(live, d)}, err
}

// Names returns the digest that a tag of the stream repo names now, or "" if there is none.
func (s Streams) Names(ctx context.Context, repo meta.RepoName, tag meta.Tag) (digest.Digest, error) {
	live, err := readOrEmpty(ctx, s.Cluster, repo)
	if err != nil {
		return "", err
	}
	return newest(live, string(tag)), nil
}

// holds reports whether a repository has a manifest.
func (s Streams) holds(repo meta.RepoName, d digest.Digest) (bool, error) {
	_, _, err := s.Meta.StatManifest(repo, d)
	if meta.Absent(err) {
		return false, nil
	}
	return err == nil, err
}

// tagHere returns a tag of this registry, or a zero value if there is none.
func (s Streams) tagHere(of tagKey) (meta.TagInfo, error) {
	info, err := s.Meta.ResolveTag(of.repo, of.tag)
	if meta.Absent(err) {
		return meta.TagInfo{}, nil
	}
	return info, err
}
