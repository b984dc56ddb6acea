package meta_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"skerry.dev/skerry/meta"
)

func TestTagChangesAreInOrderAndKnowWhatWasBefore(t *testing.T) {
	w := newWorld(t)
	w.push(manifest("b", "old", []meta.Tag{"v1"}))
	w.pass(time.Second)
	since := w.now()
	one := w.push(manifest("b", "one", []meta.Tag{"v1"}))
	w.pass(time.Second)
	two := w.push(manifest("a", "two", []meta.Tag{"v1", "v2"}))
	w.pass(time.Second)
	w.must(w.DeleteTag(t.Context(), "b", "v1", "bob"))
	w.pass(time.Second)
	w.push(manifest("b", "old", []meta.Tag{"v1"}))
	all, _, err := w.TagChanges(since, 0)
	w.must(err)
	var got []string
	for _, c := range all {
		got = append(got, fmt.Sprintf("%s:%s %d %s %s", c.Repo, c.Tag, c.Generation, c.Change, c.Before))
	}
	old, err := w.ResolveTag("b", "v1")
	w.must(err)
	want := []string{
		"b:v1 2 push " + old.Digest.String(), "a:v1 1 push ", "a:v2 1 push ", "b:v1 3 delete " + one.String(), "b:v1 4 push ",
	}
	if !slices.Equal(got, want) || all[1].Digest != two {
		t.Errorf("changes %q\nwant %q", got, want)
	}
}

func TestOnlyChangedTagsAndRepositoriesAreReadAgain(t *testing.T) {
	w := newWorld(t)
	random := rand.New(rand.NewPCG(1, 2))
	w.push(manifest("old", "old", []meta.Tag{"v1"}))
	after, _ := w.Position()
	for round := range 40 {
		var repos []meta.RepoName
		tags := map[string]bool{}
		for n := range random.IntN(4) {
			repo := []meta.RepoName{"a", "team/b", "x/y/z"}[random.IntN(3)]
			tag := []meta.Tag{"v1", "v10", ""}[random.IntN(3)]
			switch _, err := w.ResolveTag(repo, tag); {
			case tag == "":
				w.push(manifest(repo, fmt.Sprint(round, n), nil))
			case err == nil && random.IntN(2) == 0:
				w.must(w.DeleteTag(t.Context(), repo, tag, "bob"))
			default:
				w.push(manifest(repo, fmt.Sprint(round, n), []meta.Tag{tag}))
			}
			repos = append(repos, repo)
			tags[fmt.Sprint(repo, ":", tag)] = true
		}
		want, _, err := w.TagChanges(time.Time{}, 0)
		w.must(err)
		want = slices.DeleteFunc(want, func(c meta.TagChange) bool { return !tags[fmt.Sprint(c.Repo, ":", c.Tag)] })
		got, index, err := w.TagChanges(time.Time{}, after)
		w.must(err)
		changed, err := w.ChangedRepositories(after)
		w.must(err)
		slices.Sort(repos)
		if !slices.Equal(got, want) || changed.All || !slices.Equal(changed.Names, slices.Compact(repos)) {
			t.Fatalf("round %d: %v in %+v\nwant %v in %v", round, got, changed, want, repos)
		}
		after = index
	}
}

func TestARepeatedPushChangesItsRepository(t *testing.T) {
	w := newWorld(t)
	w.must(w.Founded(t.Context()))
	w.push(manifest("a", "one", []meta.Tag{"v1"}))
	after, _ := w.Position()
	w.push(manifest("a", "one", []meta.Tag{"v1"}))
	if c, err := w.ChangedRepositories(after); err != nil || len(c.Names) != 1 {
		t.Errorf("changes %+v, error %v", c, err)
	}
}
