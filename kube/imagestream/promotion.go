package imagestream

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
	imagev1 "github.com/openshift/api/image/v1"

	"skerry.dev/skerry/kube"
	"skerry.dev/skerry/kube/owner"
	"skerry.dev/skerry/meta"
)

// The status of a stream proves nothing, because every editor can put any digest there with an ImageStreamMapping.
// So a stream gets an image from another repository only if one of these holds (I7):
//
//   - The image was promoted from there. The API server checks the user's permission when spec.tags[].from changes.
//   - The repository is in the same namespace.
//   - The default service account of the stream's namespace may pull from there.

const (
	// tracedStreamsMax is how many streams are read to trace one image through a chain of promotions.
	tracedStreamsMax = 8
	// prefixMin is the length from which a shortened digest identifies one image, in hexadecimal digits.
	prefixMin = 7
)

// A promotion is the source of a tag in another stream, as oc tag writes it.
type promotion struct {
	from       meta.RepoName
	tag        string // of an ImageStreamTag
	image      string // of an ImageStreamImage: a digest, or its beginning
	generation int64  // of the stream when the API server resolved the source
}

// promotionOf returns the promotion of a tag, if it has one (openshift-apiserver, parseFromReference).
func promotionOf(s *imagev1.ImageStream, t imagev1.TagReference) (p promotion, is bool) {
	if t.From == nil || t.From.Kind != "ImageStreamTag" && t.From.Kind != "ImageStreamImage" {
		return p, false
	}
	separator, part := ":", &p.tag
	if t.From.Kind == "ImageStreamImage" {
		separator, part = "@", &p.image
	}
	name, rest, both := strings.Cut(t.From.Name, separator)
	if !both {
		name, rest = s.Name, name
	}
	*part = rest
	p.from = meta.RepoName(cmp.Or(t.From.Namespace, s.Namespace) + "/" + name)
	if t.Generation != nil {
		p.generation = *t.Generation
	}
	return p, p.from != repoOf(s)
}

// names reports whether the promotion has the digest d in its source.
func (p promotion) names(d digest.Digest) bool {
	prefix := strings.TrimPrefix(p.image, d.Algorithm().String()+":")
	return len(prefix) >= prefixMin && strings.HasPrefix(d.Encoded(), prefix)
}

// sourceRepo returns [Found.Giver] for an image that a stream lists. visited has the streams that were searched
// already.
func (s Streams) sourceRepo(
	ctx context.Context, live *imagev1.ImageStream, d digest.Digest, visited map[meta.RepoName]bool,
) (meta.RepoName, error) {
	visited[repoOf(live)] = true
	switch at, err := s.presenceOf(repoOf(live), d); {
	case err != nil, at == nowhere:
		return "", err
	case at == here:
		return repoOf(live), nil
	}
	for _, t := range live.Spec.Tags {
		p, is := promotionOf(live, t)
		if !is || visited[p.from] {
			continue
		}
		gave, err := s.promotedBy(ctx, live, t.Name, p, d)
		if err != nil {
			return "", err
		}
		if !gave {
			continue
		}
		if giver, err := s.tracePromotion(ctx, promotedImage{from: p.from, digest: d}, visited); giver != "" || err != nil {
			return giver, err
		}
	}
	if len(s.upstreamsOf(live, d)) > 0 { // thousands of streams may have imported the same image
		return "", nil
	}
	return s.pullable(ctx, live.Namespace, d)
}

// promotedBy reports whether the promotion of a tag has brought the image d. For an ImageStreamTag, the API server
// copies the source's item with its time, and gives it the generation of the promotion.
func (s Streams) promotedBy(
	ctx context.Context, live *imagev1.ImageStream, tag string, p promotion, d digest.Digest,
) (bool, error) {
	if p.tag == "" {
		return p.names(d), nil
	}
	var copied imagev1.TagEvent
	for _, item := range history(live, tag) {
		if item.Generation == p.generation {
			copied = item // newer ones come from mappings
		}
	}
	if copied.Image != d.String() {
		return false, nil
	}
	source, err := readOrEmpty(ctx, s.Cluster, p.from)
	if err != nil {
		return false, err
	}
	gave := false
	for _, item := range history(source, p.tag) {
		switch other := imageOf(item); {
		case other == "" || !item.Created.Equal(&copied.Created):
		case other == d:
			gave = true
		default: // a mapping can replace the image of an item, and times have only seconds
			if taken, err := s.holds(repoOf(live), other); taken || err != nil {
				return false, err
			}
		}
	}
	return gave, nil
}

// A promotedImage is an image that was promoted from another stream.
type promotedImage struct {
	from    meta.RepoName
	digest  digest.Digest
	watched bool // the watch has shown the promotion itself
}

// tracePromotion returns the repository that has a promoted image: its source, or the sourceRepo of that source. It
// returns "" if there is none.
func (s Streams) tracePromotion(
	ctx context.Context, g promotedImage, visited map[meta.RepoName]bool,
) (meta.RepoName, error) {
	switch exists, err := s.Owners.Verify(ctx, g.from); {
	case owner.IsLocked(err):
		return "", nil
	case err != nil:
		return "", err
	case !exists && !g.watched: // a later owner of the name may have promoted it, and may be gone too
		return "", nil
	}
	if has, err := s.holds(g.from, g.digest); err != nil {
		return "", err
	} else if has {
		return g.from, nil
	}
	if len(visited) >= tracedStreamsMax {
		return "", nil
	}
	source, err := readOrEmpty(ctx, s.Cluster, g.from)
	if err != nil || !lists(source, g.digest) {
		return "", err
	}
	return s.sourceRepo(ctx, source, g.digest, visited)
}

// pullable returns a repository with the image d that the pods of a namespace can read, or "".
func (s Streams) pullable(ctx context.Context, namespace string, d digest.Digest) (meta.RepoName, error) {
	all, err := s.Meta.StreamsWith(d)
	if err != nil {
		return "", err
	}
	all = slices.DeleteFunc(all, func(repo meta.RepoName) bool { return !CanBe(repo) })
	for _, repo := range all {
		if repo.Namespace() == namespace && s.Owners.Lock(repo) == nil {
			return repo, nil
		}
	}
	pods := kube.User{
		Name:   "system:serviceaccount:" + namespace + ":default",
		Groups: []string{"system:serviceaccounts", "system:serviceaccounts:" + namespace, "system:authenticated"},
	}
	for _, repo := range all {
		if err := s.Owners.May(ctx, pods, kube.Pull, repo); errors.Is(err, kube.ErrDenied) || owner.IsLocked(err) {
			continue
		} else if err != nil {
			return "", err
		}
		if has, err := s.holds(repo, d); err != nil { // May can retire a repository
			return "", err
		} else if has {
			return repo, nil
		}
	}
	return "", nil
}

// An imagePresence is how near an image is to a repository.
type imagePresence uint8

const (
	nowhere   imagePresence = iota
	elsewhere               // another repository may have it
	here
)

func (s Streams) presenceOf(repo meta.RepoName, d digest.Digest) (imagePresence, error) {
	if known, err := s.Meta.KnowsManifest(d); !known || err != nil {
		return nowhere, err
	}
	if has, err := s.holds(repo, d); !has || err != nil {
		return elsewhere, err
	}
	return here, nil
}
