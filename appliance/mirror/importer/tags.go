package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/graph"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/blobstore"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// importTags imports the images of all tags for which fits returns true.
func (i *transfer) importTags(ctx context.Context, fits func(string) bool) error {
	var names []string
	err := i.Upstreams.AskNames(ctx, i.at, func(r remote.Repository) (err error) {
		names, err = i.registry().Tags(ctx, r)
		if len(names) > 0 && remote.Partial(err) {
			i.cut = fmt.Sprintf("other tags of %v", err)
			i.reportGap(i.cut, err)
			return nil
		}
		return err
	})
	if err != nil {
		return err
	}
	if i.actor != "" && !i.ofPattern {
		i.reportUnmatchedPatterns(names)
	}
	if i.newest > 0 {
		fitting := slices.DeleteFunc(names, func(name string) bool { return !fits(name) })
		if names = resource.ByVersion(fitting); len(names) == 0 && len(fitting) > 0 {
			return fmt.Errorf("newest counts versions, but none of the %d tags is one; select them by name", len(fitting))
		}
		names = names[:min(len(names), i.newest)]
	}
	if i.selected != nil {
		if err := i.selected(names); err != nil {
			return err
		}
	}
	// Attachment tags come last, so that the walks of their images have found them.
	slices.SortStableFunc(names, func(a, b string) int {
		return cmp.Compare(len(meta.Tag(a).AttachedTo()), len(meta.Tag(b).AttachedTo()))
	})
	for _, name := range names {
		if _, done := i.attached.Load(name); !done && fits(name) {
			if err := i.oneOf(ctx, name); err != nil {
				return err
			}
		}
	}
	return nil
}

// reportUnmatchedPatterns adds the requested patterns that match no tag of the repository to the report.
func (i *transfer) reportUnmatchedPatterns(names []string) {
	one, globs := i.filter, i.filter.Tags
	if len(globs) == 0 {
		globs = []string{""}
	}
	for _, glob := range globs {
		one.Tags = nil
		if glob != "" {
			one.Tags = []string{glob}
		}
		if fits, err := one.Compile(); err == nil && !slices.ContainsFunc(names, fits) {
			given := slices.DeleteFunc([]string{glob, one.TagRegex, one.Semver}, func(s string) bool { return s == "" })
			i.report.Lacking = append(i.report.Lacking, fmt.Sprintf("%s: none of its %d tags fits %s",
				i.at.Name, len(names), strings.Join(given, " and ")))
		}
	}
}

// oneOf imports the image of a tag from a list. If the image cannot be had, it only adds that to the report, so that
// the others come. Registries list tags whose images were deleted.
func (i *transfer) oneOf(ctx context.Context, name string) error {
	var d digest.Digest
	as, err := meta.ParseTag(name)
	gone := err != nil
	if err == nil && !i.everyTag {
		var attached bool
		if attached, err = graph.IsAttachmentTag(ctx, i.registry(), name); attached {
			return nil
		}
	}
	if err == nil {
		d, err = i.resolveTag(ctx, name)
		gone = remote.Absent(err)
	}
	if err == nil {
		err = i.importImage(ctx, as, d)
	}
	if ctx.Err() != nil || !gone && !ofOneImage(err) {
		return err
	}
	message := fmt.Sprintf("%s:%s: %v", i.at.Name, name, err)
	if lost(err) || errors.Is(err, graph.ErrAbsent) {
		i.reportGap(message, err)
	} else {
		i.report.Lacking = append(i.report.Lacking, message)
	}
	if i.unfinished == nil && remote.Temporary(err) {
		i.unfinished = fmt.Errorf("tag %s: %w", name, err)
	}
	return nil
}

// ofOneImage reports whether err says nothing about other images of the repository: the registry does not deliver all
// that belongs to the image, or the image is not valid, or the image policy or a rule for tags refuses it.
func ofOneImage(err error) bool {
	return lost(err) || remote.OfOneObject(err) || rejected(err) || errors.Is(err, graph.ErrAbsent)
}

// lost reports whether a registry does not have a manifest or a blob of an image, or has a blob with other bytes. Old
// registries have such images, because their garbage collection removed layers that were in use.
func lost(err error) bool {
	return errors.Is(err, blobstore.ErrDigest) || remote.Missing(err)
}

// importTag imports the image that a tag names, and sets the tag as to it, or the same tag if as is empty.
func (i *transfer) importTag(ctx context.Context, name string, as meta.Tag) error {
	d, err := i.resolveTag(ctx, name)
	if err != nil {
		return err
	}
	if as, err = meta.ParseTag(cmp.Or(string(as), name)); err != nil {
		return err
	}
	return i.importImage(ctx, as, d)
}

// resolveTag resolves the tag of an image. It uses a stale response, but reports it.
func (i *transfer) resolveTag(ctx context.Context, name string) (d digest.Digest, err error) {
	err = i.Upstreams.AskNames(ctx, i.at, func(r remote.Repository) (err error) {
		d, err = i.Client.Current(ctx, r, name)
		if d != "" && errors.Is(err, remote.ErrStale) {
			i.reportGap(fmt.Sprintf("changes of tag %s of %v", name, err), err)
			return nil
		}
		return err
	})
	return d, err
}
