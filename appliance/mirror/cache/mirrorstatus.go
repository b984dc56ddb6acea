package cache

import (
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/storage/keep"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

func (c *Cache) mirrorRecords() keep.Mirrors {
	return keep.Mirrors{Meta: c.Meta, Effective: c.Objects.Effective}
}

// mirrorStatus returns the last run of each entry in spec.mirror of an upstream.
func (c *Cache) mirrorStatus(of resource.Upstream) (all []api.MirrorStatus) {
	for _, m := range of.Mirror {
		s := api.MirrorStatus{Repository: m.Repository}
		switch run, err := c.mirrorRecords().LastRun(meta.RepoName(of.Name+"/"+m.Repository), m); {
		case meta.Absent(err):
			s.Note = "has not finished a run yet"
		case err != nil:
			s.Note = err.Error()
		default:
			s.Tags, s.LastRun, s.Note = run.Tags, &run.Ended, selectionNote(run)
		}
		all = append(all, s)
	}
	return all
}

func selectionNote(run keep.MirrorRun) string {
	switch {
	case run.Tags == nil:
		return "the last run could not select the tags"
	case len(run.Unmatched) > 0:
		return "selects no tag with " + strings.Join(run.Unmatched, " or ")
	case *run.Tags == 0:
		return "selects no tag"
	}
	return ""
}
