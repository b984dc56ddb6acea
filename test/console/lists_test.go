//go:build console

package console

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// testLongLists checks the lists that have several pages, with names that are too long for their column.
func testLongLists(t *testing.T, r *registry) {
	long := "a" + strings.Repeat("deployment", 6)
	r.control("/users/"+long+"?group="+long, object{"password": password})
	r.control("/grants?role=registry-admin&kind=User&on=web&subject="+long, object{})
	r.control("/tokens/"+long+"?expires=never&role=registry-editor&on=web", object{})
	for i := range 50 {
		r.control(fmt.Sprintf("/tokens/robot%02d?expires=never", i), object{})
	}
	axe, admin, user := axeCore(t), r.open(), r.open()
	admin.signIn(r.User, r.Password)
	user.signIn(long, password)
	for name, page := range map[string]struct {
		path string
		by   *tab
	}{
		"long-accounts": {"/console/accounts/", admin},
		"long-robots":   {"/console/robots/", admin},
		"long-team":     {"/console/teams/web", user},
		"no-robot":      {"/console/robots/?q=absent", admin},
		"digests":       {"/console/images/web/shop?q=sha256:" + admin.firstDigit("web/shop:2.14.0"), admin},
	} {
		page.by.inspect(t, axe, name, page.path, false)
		page.by.look(desktop, false)
		page.by.visit(page.path)
		if fault := get(page.by, "layout", chromedp.Evaluate[string](layoutFault)); fault != "" {
			t.Errorf("%s has %s", name, fault)
		}
	}

	admin.visit("/console/robots/")
	admin.fill("name", "zulu", "on", "web")
	admin.click(`form[action$="/new"] button`)
	admin.do("find the new row", chromedp.WaitReady(chromedp.CSS(`[aria-label="Delete zulu"]`)))
	admin.fill("q", "robot07") // the address of this page is that of the form
	admin.do("find another row", chromedp.WaitReady(chromedp.CSS(`[aria-label="Delete robot07"]`)))
}

// firstDigit returns the first digit of the digest of an image.
func (b *tab) firstDigit(image string) string {
	b.visit("/console/images/" + image)
	return get(b, "digest", chromedp.Evaluate[string](`document.body.textContent.match(/@sha256:(.)/)[1]`))
}

func TestBackShowsNothingPrivateAfterASignOut(t *testing.T) {
	b := startWithFiles(t).open()
	b.signIn(b.User, b.Password)
	private := [][2]string{ // a path, and a text of its page
		{"/console/accounts/", "Administers the registry"},
		{"/console/images/team/absent", "It was never pushed"},
		{"/files/team/files:1/", "picture.svg"},
		{"/files/team/files:1/page.txt", "localStorage"},
		{"/files/team/files:1/site/", "shown"},
	}
	text := func() string { return get(b, "text", chromedp.Evaluate[string]("document.body.innerText")) }
	for _, page := range private {
		if b.visit(page[0]); !strings.Contains(text(), page[1]) {
			t.Fatalf("%s shows:\n%s", page[0], text())
		}
	}
	b.visit("/console/")
	b.do("open the menu", chromedp.Click(chromedp.CSS(".sk-menu summary")))
	b.click(`form[action$="/signout"] button`)

	for range len(private) + 1 {
		b.do("go back", chromedp.NavigateBack())
		for _, page := range private {
			if strings.Contains(text(), page[1]) {
				t.Errorf("Back shows %s", page[0])
			}
		}
	}
}
