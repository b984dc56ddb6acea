package blocks

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
)

// An imageName is an image as a user names it. It has a tag, a digest or both. With both, the digest decides.
type imageName struct {
	repo   meta.RepoName // "" for a bare digest
	tag    meta.Tag
	digest digest.Digest // may be shortened
}

func parseName(text string) (name imageName, err error) {
	invalid := fmt.Errorf("%w: image %.300q: expected REPOSITORY:TAG, REPOSITORY@DIGEST or DIGEST; "+
		"skerry get blocks lists the blocked images", api.ErrInvalid, text)
	if api.IsDigest(text) {
		return imageName{digest: withAlgorithm(text)}, nil
	}
	tagged, hash, hasDigest := strings.Cut(text, "@")
	if hasDigest {
		if !api.IsDigest(hash) {
			return name, invalid
		}
		name.digest = withAlgorithm(hash)
	}
	repo, tag, _, err := remote.Cut(tagged)
	onlyRepository := tag == "" && !hasDigest
	if err != nil || onlyRepository {
		return name, invalid
	}
	name.repo, err = meta.ParseRepoName(repo)
	if err == nil && tag != "" {
		name.tag, err = meta.ParseTag(tag)
	}
	return name, err
}

func withAlgorithm(hash string) digest.Digest {
	if strings.Contains(hash, ":") {
		return digest.Digest(hash)
	}
	return digest.NewDigestFromEncoded(digest.SHA256, hash)
}

// String returns the name with its tag, or else with its digest.
func (n imageName) String() string {
	switch {
	case n.tag != "":
		return fmt.Sprintf("%s:%s", n.repo, n.tag)
	case n.repo != "":
		return fmt.Sprintf("%s@%s", n.repo, n.digest)
	}
	return n.digest.String()
}

// withDigest returns all parts of the name.
func (n imageName) withDigest() string {
	if n.tag == "" || n.digest == "" {
		return n.String()
	}
	return fmt.Sprintf("%s@%s", n, n.digest)
}

// begins reports whether the digest in the name is d, or the beginning of d.
func (n imageName) begins(d digest.Digest) bool {
	return n.digest != "" && strings.HasPrefix(d.String(), n.digest.String())
}

// only returns the one digest among the matches of a name, or "" if there are no matches.
func (n imageName) only(matches []digest.Digest) (digest.Digest, error) {
	matches = slices.Compact(slices.Sorted(slices.Values(matches)))
	if len(matches) > 1 {
		return "", fmt.Errorf("%w: %s can mean several images; name one of these digests: %s", api.ErrConflict, n, matches)
	}
	return cmp.Or(matches...), nil
}

// resolve returns the digest to block. shown is the digest from a dry run, or "".
func (o Operator) resolve(name imageName, shown digest.Digest) (digest.Digest, error) {
	switch {
	case shown != "":
		if err := shown.Validate(); err != nil {
			return "", fmt.Errorf("%w: digest %.200q: %w", api.ErrInvalid, shown, err)
		}
		return shown, nil
	case name.digest == "":
		return o.resolveTag(name)
	case name.digest.Validate() == nil:
		return name.digest, nil
	case name.repo == "":
		return "", fmt.Errorf("%w: %s is not a full digest; give all of it, or REPOSITORY@DIGEST", api.ErrInvalid, name)
	}
	return o.resolveShortDigest(name)
}

func (o Operator) resolveTag(name imageName) (digest.Digest, error) {
	tag, err := o.Meta.ResolveTag(name.repo, name.tag)
	if !meta.Absent(err) {
		return tag.Digest, err
	}
	if events, _ := o.Meta.RecentHistory(name.repo, name.tag, 1); len(events) > 0 { // only for a better error
		return "", fmt.Errorf("%w: the tag %s was deleted; to block its last image, name it as %s@%s",
			meta.ErrNotFound, name, name, events[0].Digest)
	}
	return "", fmt.Errorf("%w: image %s not found; check the name, or give the digest, which need not be stored here",
		meta.ErrNotFound, name)
}

func (o Operator) resolveShortDigest(name imageName) (digest.Digest, error) {
	const withDeleted = true
	matches, err := o.digestsLike(name, []meta.RepoName{name.repo}, withDeleted)
	if err != nil {
		return "", err
	}
	if len(matches) == 0 {
		return "", fmt.Errorf("%w: no digest in %s starts with %s; give the full digest",
			meta.ErrNotFound, name.repo, name.digest)
	}
	return name.only(matches)
}

// digestsLike returns the digests in some repositories that begin with the digest in a name.
func (o Operator) digestsLike(name imageName, repos []meta.RepoName, withDeleted bool) ([]digest.Digest, error) {
	var matches []digest.Digest
	for _, repo := range repos {
		held, err := o.Meta.StoredManifests(repo, withDeleted)
		if err != nil && !meta.Absent(err) {
			return nil, err
		}
		for _, m := range held {
			if name.begins(m.Digest) {
				matches = append(matches, m.Digest)
			}
		}
	}
	return matches, nil
}
