//go:build older

package deletions_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"testing"
)

var (
	older   = flag.String("older", "", "the program of the previous release")
	seed    = flag.Uint64("seed", 1, "the seed of the first round")
	seeds   = flag.Uint64("seeds", 1, "the number of rounds")
	verbose = flag.Bool("output", false, "log each command and its output")
)

func TestBothProgramsDeleteTheSame(t *testing.T) {
	if *older == "" || *seeds == 0 {
		t.Fatal("give -older and at least one round, or run make deletions")
	}
	for n := range *seeds {
		t.Run(fmt.Sprint("seed-", *seed+n), func(t *testing.T) { round(t, *seed+n) })
	}
}

func round(t *testing.T, seed uint64) {
	t.Helper()
	data := filepath.Join(t.TempDir(), "data")
	c := fill(t, rand.New(rand.NewPCG(seed, 0)), data)
	s := start(t, *older, data, "24h")
	addRules(t, c, s)
	s.Stop()

	p := newPair(t, c, data)
	before := p.state
	jobs := []func(){p.retain, p.retain, p.prune, p.prune, p.remove, p.remove, p.remove, p.undelete, p.collect, p.collect}
	c.rand.Shuffle(len(jobs), func(i, j int) { jobs[i], jobs[j] = jobs[j], jobs[i] })
	for _, job := range jobs {
		job()
	}

	p.job("pruner", "prune", "--keep-tag-revisions", "1", "--keep-younger-than", "0s")
	p.compareOutput("disk", "-o", "json")
	p.compareOutput("deleted", "-o", "json")
	p.job("collection", "gc", "--now", "--yes")
	p.compareOutput("disk", "-o", "json")
	p.compareOutput("check")
	p.requireWork(before)
}

func (p *pair) retain() { p.job("retention", "prune", "--retention") }

func (p *pair) prune() {
	p.job("pruner", "prune", "--keep-tag-revisions", fmt.Sprint(1+p.rand.IntN(3)),
		"--keep-younger-than", pick(p.rand, "0s", "0s", "0s", "72h"))
}

func (p *pair) collect() {
	if p.rand.IntN(3) == 0 {
		p.job("collection", "gc", "--now", "--yes")
	} else {
		p.job("collection", "gc")
	}
}

// remove leaves the builds of busyRepo to retention.
func (p *pair) remove() {
	repo := pick(p.rand, repositories()[1:]...)
	args := []string{"rm"}
	for range 3 {
		tag, _, _ := strings.Cut(pick(p.rand, p.state.tags...), " ")
		args = append(args, pick(p.rand, tag, tag, pick(p.rand, p.state.manifests...)))
	}
	p.job("rm", args...)
	p.job("rm", "rm", pick(p.rand, repo, repo+":build-*", repo+":*1*"))
}

func (p *pair) undelete() {
	p.compareOutput("undelete", pick(p.rand, repositories()[1:]...))
	p.compareStates("undelete")
}

// requireWork fails a round whose agreement proves too little.
func (p *pair) requireWork(before state) {
	p.t.Helper()
	for _, job := range []string{"retention", "pruner", "rm", "collection"} {
		if p.deleted[job] == 0 {
			p.t.Errorf("%s has deleted nothing", job)
		}
	}

	count := func(what string, had, has []string) {
		p.t.Logf("%d of %d %s are left", len(has), len(had), what)
		if len(has) == 0 || len(without(had, has)) == 0 {
			p.t.Errorf("the round must delete some %s, and keep some", what)
		}
	}
	count("tags", before.tags, p.state.tags)
	count("manifests", before.manifests, p.state.manifests)
	count("blob files", before.files, p.state.files)
}
