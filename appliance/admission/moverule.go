package admission

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/meta"
)

// mayMove is the rule for all gated tags: a machine that can pull a tag must be able to pull it after the move. served
// has the platforms that the tag serves now. It returns a [*TagWaitsError], a [*MissingPlatformError] or nil.
func (c *Checker) mayMove(repo meta.RepoName, tag meta.TagInfo, served, next imageParts) error {
	if len(served) == 0 {
		return nil
	}

	if worst := next.worst(); !worst.Admitted() {
		digests := []digest.Digest{tag.Digest}
		for _, part := range served {
			digests = append(digests, part.Digest)
		}
		return &TagWaitsError{c, repo, worst, digests}
	}

	missing := next.missingOf(served)
	if len(missing) == 0 {
		return nil
	}
	err := &MissingPlatformError{repo: repo, tag: tag.Tag, platforms: missing}
	if remaining := next.served(); len(remaining) > 0 {
		err.remaining = remaining[0].Digest
	}
	return err
}

// CheckFollow returns a [*TagWaitsError] if a tag must not follow its origin yet (ADR 198).
//
// The scanning node judges only stored manifests. So fetch must store the next image with the platforms that replace
// the served ones. Other platforms do not count: a denied one has no clients to lose, and one that the origin lacks
// cannot arrive later.
func (c *Checker) CheckFollow(
	repo meta.RepoName, tag meta.TagInfo, fetch func(served []ocispec.Descriptor) (graph.Graph, error),
) error {
	served, err := c.servedBy(repo, []meta.TagInfo{tag})
	if err != nil {
		return err
	}
	if len(served) == 0 {
		return nil
	}

	var entries []ocispec.Descriptor
	for _, part := range served {
		entries = append(entries, ocispec.Descriptor{Digest: part.Digest, Platform: part.listedAs})
	}
	fetched, err := fetch(entries)
	if err != nil {
		return err
	}

	worst, err := c.Graph(repo, fetched)
	if err != nil {
		return err
	}
	return c.mayMove(repo, tag, served, imageParts{{Verdict: worst}})
}

// A MissingPlatformError means that a tag cannot move to an index, because the verdict of a missing platform is
// unknown.
type MissingPlatformError struct {
	repo      meta.RepoName
	tag       meta.Tag
	platforms []string
	remaining digest.Digest // a stored and admitted platform of the index; "" if there is none
}

// Error implements error.
func (e *MissingPlatformError) Error() string {
	text := fmt.Sprintf("the tag keeps its previous image, because the new index lists a platform that the tag serves, "+
		"and that has not arrived (%.200s); %s, or in a push, send all platforms before the index",
		plain.Line(strings.Join(e.platforms, ", ")), problem.AddPlatform.For(""))
	if e.remaining == "" {
		return text
	}
	return fmt.Sprintf("%s; to drop it, try again after: skerry tag create %s@%s %s", text, e.repo, e.remaining, e.tag)
}

// LacksPlatform reports whether err is a [*MissingPlatformError].
func LacksPlatform(err error) bool { return errors.As(err, new(*MissingPlatformError)) }

// missingOf returns the names of the platforms that may replace a served one, and are not stored. Such a platform could
// arrive after the move, and fail.
func (p imageParts) missingOf(served imageParts) (names []string) {
	hollow := len(p.served()) == 0
	for _, part := range p {
		if !part.absent || part.attestation {
			continue
		}

		if hollow || slices.ContainsFunc(served, func(s imagePart) bool { return s.platform == part.platform }) {
			names = append(names, cmp.Or(part.platform, part.Digest.String()))
		}
	}
	return names
}
