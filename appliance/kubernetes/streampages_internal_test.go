package kubernetes

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube/imagestream"
	"skerry.dev/skerry/meta"
)

func TestShortRequestsExamineEachSlowStreamOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all []imagestream.Listed
		var want, got []meta.RepoName
		for i := range 100 {
			want = append(want, meta.RepoName(fmt.Sprintf("team/app%02d", i)))
			all = append(all, imagestream.Listed{Repo: want[i]})
		}
		list := func(token string) ([]imagestream.Listed, string, error) {
			if token == "second" {
				return slices.Clone(all[50:]), "", nil
			}
			return slices.Clone(all[:50]), "second", nil
		}
		from := ""
		for range all {
			page, err := readStreamPage(from, list)
			if err != nil {
				t.Fatal(err)
			}
			began, seen := time.Now(), make([]meta.RepoName, len(page.streams))
			n, next := page.examine(func(i int, l imagestream.Listed) {
				wait.For(t.Context(), 4*time.Second)
				seen[i] = l.Repo
			})
			if took := time.Since(began); took > examineMax {
				t.Errorf("the request at %q took %v", from, took)
			}
			got = append(got, seen[:n]...)
			if from = next; from == "" {
				break
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("examined %v, want each stream once", got)
		}
	})
}
