package bundle

import (
	"context"
	"slices"
	"strings"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/oci/olm"
	"skerry.dev/skerry/appliance/remote"
)

// A catalogChange pairs an image of the source with its predecessor in the registry. Both may be operator catalogs.
type catalogChange struct {
	old, next Named
	renamed   bool   // clusters keep the old catalog, because the next one has another name
	first     bool   // the registry has no catalog of that other name yet
	unknown   string // why the search for old has failed
}

func (n Named) tagged() string { return n.Repository + ":" + n.Tag }

// A sourceCatalog is a tag of the source that may name a catalog.
type sourceCatalog struct {
	Named
	renamedFrom string // see [olm.Record]
}

// sourceCatalogs returns the tags that have the record of a catalog, or its usual name. It must run before the load.
func (j *loadJob) sourceCatalogs() (all []sourceCatalog) {
	for i, r := range j.from.Repositories() {
		records := j.records(j.repos[i])
		for _, m := range j.repos[i].queue {
			for _, tag := range m.Tags {
				if record := records[m.Digest]; !isAttached(tag) && (record.Catalog || olm.HasUsualName(r.Name, tag)) {
					all = append(all, sourceCatalog{Named{Repository: r.Name, Tag: tag, Digest: m.Digest}, record.RenamedFrom})
				}
			}
		}
	}
	for _, n := range j.recalled() {
		if !isAttached(n.Tag) && olm.HasUsualName(n.Repository, n.Tag) {
			all = append(all, sourceCatalog{Named: n})
		}
	}
	return all
}

// records returns the records in a repository of the source, by their images.
func (j *loadJob) records(s *repoLoad) map[digest.Digest]olm.Record {
	all := map[digest.Digest]olm.Record{}
	for _, m := range s.queue {
		if m.subject == "" {
			continue
		}
		payload, _ := j.from.Document(m.Digest) // the load reports an unreadable manifest
		if artifact := manifest.Stored(payload); artifact.ArtifactType == olm.RecordType {
			record := all[m.subject]
			record.Add(artifact.Annotations)
			all[m.subject] = record
		}
	}
	return all
}

// catalogChanges finds the predecessors of the catalogs in the source. It must run before the load.
func (j *loadJob) catalogChanges(ctx context.Context) (changes []catalogChange, err error) {
	catalogs := j.sourceCatalogs()
	for _, c := range catalogs {
		next := Named{Repository: j.Into(c.Repository), Tag: c.Tag, Digest: c.Digest}
		old, err := j.present(ctx, c.tagged())
		if err == nil && old.Digest == "" && naming.Origin(c.Repository) != "" {
			_, withoutHost, _ := strings.Cut(c.tagged(), "/") // the name that oc-mirror gives
			old, err = j.present(ctx, withoutHost)
		}
		if err != nil {
			return nil, err
		}
		if old.Digest != "" && old.Digest != next.Digest {
			changes = append(changes, catalogChange{old: old, next: next})
		}
		if old.Digest == "" {
			changes = append(changes, j.changeFromPreviousTag(ctx, c.Named, next)...)
		}
		alsoLoaded := slices.ContainsFunc(catalogs, func(o sourceCatalog) bool { return o.tagged() == c.renamedFrom })
		if c.renamedFrom == "" || alsoLoaded {
			continue
		}
		first := old.Digest == ""
		if old, err = j.present(ctx, c.renamedFrom); err != nil {
			return nil, err
		}
		if old.Digest != "" {
			changes = append(changes, catalogChange{old: old, next: next, renamed: true, first: first})
		}
	}
	return changes, nil
}

// changeFromPreviousTag pairs a new tag with the catalog for the previous version of OpenShift, if there is one.
func (j *loadJob) changeFromPreviousTag(ctx context.Context, source, next Named) []catalogChange {
	repositories := []string{source.Repository}
	if naming.Origin(source.Repository) != "" {
		_, withoutHost, _ := strings.Cut(source.Repository, "/")
		repositories = append(repositories, withoutHost)
	}

	for _, repository := range repositories {
		old, err := j.previous(ctx, repository, source.Tag)
		if err != nil {
			return []catalogChange{{next: next, unknown: err.Error()}}
		}
		if old.Digest != "" {
			return []catalogChange{{old: old, next: next}}
		}
	}
	return nil
}

// previous is like present for the tag that [olm.Previous] chooses.
func (j *loadJob) previous(ctx context.Context, repository, tag string) (Named, error) {
	tags, err := j.To.Tags(ctx, j.Into(repository))
	if isDenial(err) || remote.Nonexistent(err) || j.To.unreadable(err) {
		return Named{}, nil
	}
	if err != nil {
		return Named{}, err
	}

	var images []string
	for _, other := range tags {
		images = append(images, repository+":"+other)
	}
	return j.present(ctx, olm.Previous(repository+":"+tag, images))
}

// present returns the registry's image for a REPOSITORY:TAG of the source. It has no digest if the registry shows none.
func (j *loadJob) present(ctx context.Context, name string) (n Named, err error) {
	repository, tag, _ := strings.Cut(name, ":")
	n = Named{Repository: j.Into(repository), Tag: tag}
	if valid := tag != "" && checkName(n.Repository, tag) == nil; !valid {
		return n, nil
	}
	if n.Digest, err = j.To.tagIfKnown(ctx, n.Repository, tag); isDenial(err) {
		return n, nil
	}
	return n, err
}

// withMovedTags adds all other tags that would move, because a catalog can have any name.
func withMovedTags(changes []catalogChange, names []Difference) []catalogChange {
	for _, d := range names {
		repository, tag, _ := strings.Cut(d.Name, ":")
		change := catalogChange{
			old:  Named{Repository: repository, Tag: tag, Digest: d.Was},
			next: Named{Repository: repository, Tag: tag, Digest: d.Will},
		}
		if d.Was != "" && !slices.Contains(changes, change) {
			changes = append(changes, change)
		}
	}
	return changes
}

// reportCatalogs reports the effects of the changes that the load has made.
func (j *loadJob) reportCatalogs(ctx context.Context, changes []catalogChange) {
	changes = slices.DeleteFunc(changes, func(c catalogChange) bool {
		now, err := j.To.resolveTag(ctx, c.next.Repository, c.next.Tag)
		return err == nil && now != c.next.Digest
	})
	dropped, notes := j.compareCatalogs(ctx, changes)
	j.report.Dropped = dropped
	j.report.Notes = append(j.report.Notes, notes...)
}
