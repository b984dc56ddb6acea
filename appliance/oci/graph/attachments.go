package graph

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/meta"
)

// An Attachment is a manifest about another one, such as a signature. Only its digest is reliable: read the manifest to
// learn its type, because cosign 3.0 writes wrong types into fallback indexes.
type Attachment struct {
	ocispec.Descriptor
	Tag string // empty for a referrer
}

// Attachments returns what is directly attached to d: first the manifests under its attachment tags, then its
// referrers. With an error, it returns what it has found so far; see [Incomplete].
func Attachments(ctx context.Context, s Source, d digest.Digest) ([]Attachment, error) {
	l := attachmentLookup{source: s, subject: d}
	err := l.run(ctx, meta.AttachedTags(d))
	return l.found, cmp.Or(err, l.incomplete)
}

// Referrers is [Attachments] without the tags of cosign. It includes the entries of the fallback index.
func Referrers(ctx context.Context, s Source, d digest.Digest) ([]Attachment, error) {
	l := attachmentLookup{source: s, subject: d}
	err := l.run(ctx, []meta.Tag{FallbackTag(d)})
	return slices.DeleteFunc(l.found, func(a Attachment) bool { return a.Tag != "" }), cmp.Or(err, l.incomplete)
}

// FallbackTag returns the tag under which clients list the referrers of d in a registry without the referrers API.
func FallbackTag(d digest.Digest) meta.Tag { return meta.AttachedTags(d)[0] }

// IsAttachmentTag reports whether a tag only travels with its image, so that a pattern must not select it. It asks the
// source only about a bare tag, which may also name an image.
func IsAttachmentTag(ctx context.Context, s Source, tag string) (bool, error) {
	l := attachmentLookup{source: s, subject: meta.Tag(tag).AttachedTo()}
	if l.subject == "" || meta.Tag(tag) != FallbackTag(l.subject) {
		return l.subject != "", nil
	}
	err := l.resolve(ctx, meta.Tag(tag))
	return l.fallback != nil, err
}

// An attachmentLookup finds the attachments of one manifest.
type attachmentLookup struct {
	source  Source
	subject digest.Digest
	distant bool // the referrers are listed while the tags are resolved

	found      []Attachment
	fallback   *Node                // the fallback index, or nil
	listed     []ocispec.Descriptor // its entries
	incomplete error                // why found may lack something
}

func (l *attachmentLookup) run(ctx context.Context, tags []meta.Tag) error {
	var referrers []ocispec.Descriptor
	var err error
	var listing sync.WaitGroup
	defer listing.Wait()
	list := func() { referrers, err = l.source.Referrers(ctx, l.subject) }
	if l.distant {
		listing.Go(list)
		list = listing.Wait
	}
	for _, tag := range tags {
		if err := l.resolve(ctx, tag); err != nil {
			return err
		}
	}
	list()
	seen := map[digest.Digest]bool{l.subject: true}
	for _, r := range slices.Concat(referrers, l.listed) {
		if !seen[r.Digest] && r.Digest.Validate() == nil {
			seen[r.Digest] = true
			l.found = append(l.found, Attachment{Descriptor: r})
		}
	}
	if Incomplete(err) {
		l.incomplete = err
		return nil
	}
	return err
}

// resolve adds what an attachment tag names.
func (l *attachmentLookup) resolve(ctx context.Context, tag meta.Tag) error {
	if len(tag) > tagLenMax {
		return nil
	}
	d, err := l.source.Resolve(ctx, string(tag))
	switch {
	case errors.Is(err, ErrStale):
		l.incomplete = err
	case errors.Is(err, ErrAbsent):
		return nil
	case err != nil:
		return err
	}
	if d == "" || d == l.subject { // GitLab takes the bare tag for the digest, and oc-mirror tags images so
		return nil
	}
	if tag == FallbackTag(l.subject) {
		if isIndex, err := l.readFallback(ctx, tag, d); isIndex || err != nil {
			return err
		}
	}
	l.found = append(l.found, Attachment{Digest: d, Tag: string(tag)})
	return nil
}

// readFallback reads the manifest under the bare tag. An index of platforms is an image that lost its digest in a copy.
func (l *attachmentLookup) readFallback(ctx context.Context, tag meta.Tag, d digest.Digest) (isIndex bool, err error) {
	n, err := readNode(ctx, l.source, d)
	if isGap(err) {
		return false, nil // whoever reads the attachment finds the gap
	}
	if err != nil {
		return false, err
	}
	entries := manifest.Stored(n.Payload).Manifests
	if entries == nil {
		return false, nil
	}
	if !slices.ContainsFunc(entries, func(e ocispec.Descriptor) bool { return e.Platform != nil }) {
		n.Parent, n.Attached = l.subject, true
		n.Tags = []string{string(tag)}
		l.fallback, l.listed = &n, entries
	}
	return true, nil
}
