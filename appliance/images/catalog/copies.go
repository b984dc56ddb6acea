package catalog

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/meta"
)

// A Lacking is a repository with layers that lack copies.
type Lacking struct {
	Repository meta.RepoName
	Layers     int
	Bytes      int64
	Nodes      []string // that have some of these layers
}

// holdersMax is how many repositories are listed for a layer that several have.
const holdersMax = 10

// Lacking returns repositories with layers that lack copies, the largest first. It looks at the first layers that the
// last scan has found, so there may be more. Only administrators may read it.
func (c *Catalog) Lacking(_ context.Context, v api.Viewer) ([]Lacking, error) {
	if !v.Admin {
		return nil, problem.CauseAdminsOnly.Mark(
			fmt.Errorf("%w: only administrators see the nodes of the registry", api.ErrForbidden))
	}
	copies, err := c.Meta.Copies(c.FewCopies()...)
	if err != nil {
		return nil, err
	}
	names := map[meta.NodeID]string{}
	for _, n := range c.Meta.Nodes() {
		names[n.ID] = n.Name
	}
	var all []Lacking
	for _, b := range copies {
		repos, err := c.Meta.BlobSources(b.Digest, holdersMax)
		if err != nil {
			return nil, err
		}
		for _, repo := range repos {
			i := slices.IndexFunc(all, func(l Lacking) bool { return l.Repository == repo })
			if i < 0 {
				i = len(all)
				all = append(all, Lacking{Repository: repo})
			}
			l := &all[i]
			l.Layers, l.Bytes = l.Layers+1, l.Bytes+b.Size
			for _, id := range b.Holders {
				if !slices.Contains(l.Nodes, names[id]) {
					l.Nodes = append(l.Nodes, names[id])
				}
			}
		}
	}
	slices.SortFunc(all, func(a, b Lacking) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Repository, b.Repository))
	})
	return all, nil
}
