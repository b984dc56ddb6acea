package imageset

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"
)

// fluxLinks connects releases and sources. The files of several clusters can have sources with the same name, and
// only the paths show which objects belong together.
type fluxLinks struct {
	fluxObjects
	claimed map[*fluxSource]bool // the sources that are nearest to a release or a Kustomization
}

func (f fluxObjects) link() fluxLinks {
	links := fluxLinks{fluxObjects: f, claimed: map[*fluxSource]bool{}}
	for _, r := range slices.Concat(f.releases, f.kustomizations) {
		for _, s := range f.nearest(r) {
			links.claimed[s] = true
		}
	}
	return links
}

// sourcesOf returns the nearest sources of a release, and those of the same name that nothing else would use.
func (f fluxLinks) sourcesOf(r fluxRelease) []*fluxSource {
	all := f.nearest(r)
	if len(all) == 0 {
		return nil
	}
	for _, s := range f.sources[r.source] {
		if !f.claimed[s] && (s.namespace == r.namespace || s.namespace == all[0].namespace) {
			all = append(all, s)
		}
	}
	return all
}

// nearest returns the sources of a release whose paths are most like its own. An equal namespace wins a tie.
func (f fluxObjects) nearest(r fluxRelease) (all []*fluxSource) {
	var best []int
	for _, s := range f.sources[r.source] {
		if !r.mayUse(s) {
			continue
		}
		rank := likeness(r.file, s.file)
		if s.namespace == r.namespace {
			rank = append(rank, 1)
		}

		switch order := slices.Compare(rank, best); {
		case order > 0:
			best, all = rank, []*fluxSource{s}
		case order == 0:
			all = append(all, s)
		}
	}
	return all
}

// byName returns the source that a release has if paths are ignored, or nil.
func (f fluxObjects) byName(r fluxRelease) (source *fluxSource) {
	for _, s := range f.sources[r.source] {
		if s.namespace == r.namespace {
			return s
		}
		if r.mayUse(s) {
			source = s
		}
	}
	return source
}

// mayUse compares the namespaces. An object without a namespace may get any namespace when it is applied.
func (r fluxRelease) mayUse(s *fluxSource) bool {
	return s.namespace == r.namespace || s.namespace == "" || r.namespace == ""
}

// likeness counts the equal elements at the start of two paths, and then the others, as in apps/lab and infra/lab.
func likeness(a, b string) []int {
	first, second := strings.Split(a, string(filepath.Separator)), strings.Split(b, string(filepath.Separator))
	start := 0
	for start < min(len(first), len(second)) && first[start] == second[start] {
		start++
	}

	others := slices.DeleteFunc(first[start:], func(name string) bool { return !slices.Contains(second[start:], name) })
	return []int{start, len(others)}
}

// setFile gives a file to the objects that have none, and makes all paths comparable.
func (f fluxObjects) setFile(path string) {
	set := func(file *string) { *file = absolute(cmp.Or(*file, path)) }
	for _, list := range [][]fluxRelease{f.releases, f.kustomizations} {
		for at := range list {
			set(&list[at].file)
		}
	}
	for _, sources := range f.sources {
		for _, s := range sources {
			set(&s.file)
			set(&s.chart.file)
		}
	}
}
