package meta_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"

	"skerry.dev/skerry/meta"
)

func TestAPlanOfUndeletesAgreesWithTheCommands(t *testing.T) {
	limits := map[string]int{}
	for seed, quota := range []meta.Quota{
		{Namespace: "team", Bytes: 400},
		{Repository: "team/a", Bytes: 200},
		{Namespace: "team", Tags: 5},
		{Namespace: "team", Repositories: 2},
		{Namespace: "team", RepositoryTags: 2},
		{Namespace: "team", RepositoryImages: 2},
		{Namespace: "team", ImageBytes: 30},
	} {
		w, random := newWorld(t), rand.New(rand.NewPCG(uint64(seed), 0))
		var deleted []meta.Import
		for n := range 20 {
			repo := meta.RepoName("team/" + string(rune('a'+random.IntN(3))))
			shared, own := fmt.Sprint("a shared layer ", random.IntN(3)), fmt.Sprintf("%0*d", 2+random.IntN(30), n)
			i := foreign(repo, fmt.Sprint(n), meta.Tag(fmt.Sprint("v", n)), shared, own)
			w.must(w.Import(t.Context(), i))
			w.must(w.DeleteManifest(t.Context(), repo, i.Digest, "ann"))
			deleted = append(deleted, i)
		}
		quota.Name = "q"
		w.must(w.SetQuotas(t.Context(), []meta.Quota{quota}, "ann"))

		plan := w.NewUndeletePlan()
		var planned []error
		for _, i := range deleted {
			planned = append(planned, plan.Add(i.Repo, meta.Undeletion{Digest: i.Digest, Tags: []meta.Tag{i.Tag}}))
		}

		for n, i := range deleted {
			_, err := w.UndeleteManifest(t.Context(), i.Repo, i.Digest, "ann")
			if full, is := errors.AsType[*meta.QuotaError](err); is {
				limits[full.Limits]++
				err = full
			}
			if fmt.Sprint(planned[n]) != fmt.Sprint(err) {
				t.Errorf("%+v, image %d: the plan has %v, and the command %v", quota, n, planned[n], err)
			}
		}
	}
	if len(limits) != 6 {
		t.Errorf("only these limits were reached: %v", limits)
	}
}

func TestAPlanTakesAnImageOnlyWithAllItsParts(t *testing.T) {
	w := newWorld(t)
	var all []meta.Undeletion
	for _, name := range []string{"a", "b", "c"} {
		i := foreign("app", name, meta.Tag(name))
		w.must(w.Import(t.Context(), i))
		w.must(w.DeleteManifest(t.Context(), "app", i.Digest, "ann"))
		all = append(all, meta.Undeletion{Digest: i.Digest, Tags: []meta.Tag{i.Tag}})
	}
	w.must(w.SetQuotas(t.Context(), []meta.Quota{{Name: "q", Repository: "app", Tags: 2}}, "ann"))

	plan := w.NewUndeletePlan()
	if err := plan.Add("app", all...); !errors.As(err, new(*meta.QuotaError)) {
		t.Errorf("three tags: %v", err)
	}
	w.must(plan.Add("app", all[1:]...))
	w.must(plan.Add("app", all[2])) // the plan has it already
}
