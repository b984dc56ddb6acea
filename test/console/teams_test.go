//go:build console

package console

import (
	"testing"
)

// testTeamRules follows the manual: a team's administrator sets a policy, reads its preview, and protects a tag.
func testTeamRules(t *testing.T, r *registry) {
	for _, tag := range []string{"build-1", "build-2", "build-3", "v1"} {
		if err := r.Push("garden/app", tag, []byte(tag)); err != nil {
			t.Fatal(err)
		}
	}
	r.control("/users/gardener", object{"password": password})
	r.control("/grants?role=registry-admin&kind=User&subject=gardener&on=garden", nil)
	axe, b := axeCore(t), r.open()
	b.signIn("gardener", password)
	b.visit("/console/teams/")
	b.click(`main a[href="/console/teams/garden"]`)
	b.click(`main a[href$="/retention/change"]`)
	b.fill("object", "builds", "tags", "build-*", "newest", "2")
	b.click(`button[value="check"]`)
	b.says("would delete 1 tag")
	b.says("garden/app:build-1")
	b.click(`button[value="apply"]`)
	b.says("The next run will delete 1 tag")
	b.fill("tags", "v*")
	b.click(`form[action$="/-/protect"] button`)
	b.says("Nobody can change or delete v* now.")
	if err := r.Push("garden/app", "v1", []byte("other")); err == nil {
		t.Error("the protected tag has moved")
	}
	b.click(`main a[href$="/-/preview"]`)
	b.says("garden/app:build-3")
	b.inspect(t, axe, "team-preview", b.path(), false)
	b.inspect(t, axe, "team-rules", "/console/teams/garden", false)
	b.inspect(t, axe, "repository-rules", "/console/images/garden/app", false)
}
