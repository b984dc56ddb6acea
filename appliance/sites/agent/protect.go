package agent

import (
	"slices"

	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta"
)

// Protect adds the images of the stored revisions to a set, and those that wait for their removal, because they may be
// the only ones that work. Withdrawn images are left out. Any node may call it.
func (a *Agent) Protect(set *sites.Set) error {
	l, err := a.ledger()
	if err != nil {
		return err
	}
	all, err := a.namedImages(l)
	if err != nil {
		return err
	}
	repos := sites.RepositoriesOf(all, nil).Served
	for _, i := range l.Former {
		if l.Managed && repos[i.Repository] {
			all = append(all, i)
		}
	}
	for _, p := range l.Progress {
		all = append(all, p.Leftovers...)
	}
	withdrawn := l.withdrawn()
	all = slices.DeleteFunc(all, func(i sites.Image) bool { return withdrawn[i.Ref()] })
	for n, i := range all {
		if _, err := a.Meta.ResolveTag(i.Repository, i.Tag); meta.Absent(err) {
			all[n].Tag = "" // the name would keep the removed image that had this tag on the disk
		}
	}
	set.Add(all)
	return nil
}

// namedImages returns the images of the revisions that the site applies, or must apply next.
func (a *Agent) namedImages(l *ledger) (all []sites.Image, err error) {
	for c := range l.contents() {
		images, err := a.revisions.Images(c.revision, c.list)
		if err != nil {
			return nil, err
		}
		all = append(all, images...)
	}
	return all, nil
}
