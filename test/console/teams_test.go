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
	b.says("Nobody can change or delete v* in garden")
	if err := r.Push("garden/app", "v1", []byte("other")); err == nil {
		t.Error("the protected tag has moved")
	}
	b.click(`main a[href$="/-/preview"]`)
	b.says("garden/app:build-3")
	b.inspect(t, axe, "team-preview", b.path(), false)
	b.inspect(t, axe, "team-rules", "/console/teams/garden", false)
	b.inspect(t, axe, "repository-rules", "/console/images/garden/app", false)
}

// testTeamAccess makes one repository public and private, and removes the last administrator of its namespace.
func testTeamAccess(t *testing.T, r *registry) {
	const repo = "orchard/a-repository-with-a-name-that-is-wider-than-the-screen-of-a-phone"
	r.control("/users/picker", object{"password": password})
	r.control("/grants?role=registry-editor&kind=User&subject=picker&on=orchard", nil)
	axe, b := axeCore(t), r.open()
	b.signIn("picker", password)
	b.click(`main a[href="/console/teams/orchard"]`)
	b.inspect(t, axe, "team-empty", b.path(), false)

	if err := r.Push(repo, "1", []byte("one")); err != nil {
		t.Fatal(err)
	}
	r.control("/grants?role=registry-admin&kind=User&subject=picker&on=orchard", nil)
	b.visit("/console/images/" + repo)
	b.click(`main a[href$="/-/public"]`)
	b.inspect(t, axe, "make-public", b.path(), false)
	b.click(`main form button`)
	b.says("Everybody may pull from " + repo)
	b.inspect(t, axe, "team-public", "/console/teams/orchard", false)
	b.inspect(t, axe, "repository-public", "/console/images/"+repo, false)
	b.click(`main a[href$="/-/private"]`)
	b.inspect(t, axe, "make-private", b.path(), false)
	b.click(`main form button`)
	b.says("Only members may pull from " + repo)

	b.visit("/console/teams/orchard")
	b.click(`button[name="remove"][value*="registry-admin"]`)
	b.says("Remove the last administrator of orchard?")
	b.click(`main form button`)
	b.says("picker no longer has the role Admin")
}
