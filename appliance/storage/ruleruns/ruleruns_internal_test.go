package ruleruns

import (
	"testing"

	"skerry.dev/skerry/meta"
)

func TestARunOfRetentionExplainsOnlyItsRepositories(t *testing.T) {
	runs := []Run{{Actor: "ann", Rules: []rule{{Name: "builds", Repositories: []string{"ci/*"}}}}}
	for repo, want := range map[meta.RepoName]string{"ci/app": "retention", "prod/app": "delete"} {
		if got := causeOf(meta.Deleted{Repo: repo, Tags: []meta.Tag{"1"}, Actor: "ann"}, runs); got != want {
			t.Errorf("the cause in %s is %s, want %s", repo, got, want)
		}
	}
}
