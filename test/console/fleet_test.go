//go:build console

package console

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"skerry.dev/skerry/test/skerry"
)

func TestAFleetIsRunFromTheConsoleAlone(t *testing.T) {
	r := start(t)
	t.Run("fleet", func(t *testing.T) { testFleet(t, r.in(t)) })
}

// testFleet leads a real site from its first token to its deletion. Only the join is a command.
func testFleet(t *testing.T, r *registry) {
	axe, b, ship := axeCore(t), r.open(), skerry.Start(t, skerry.Options{})
	for _, tag := range []string{"1", "2", "3"} {
		if err := r.Push("fleet/app", tag, []byte(tag)); err != nil {
			t.Fatal(err)
		}
	}
	has := func(tag string) func() error {
		return func() error { return ship.Pull("fleet/app", tag, []byte(tag)) }
	}
	join := func() {
		token := get(b, "read the token", chromedp.TextContent(chromedp.CSS("#secret")))
		ship.Must("site", "join", "--data", ship.Options.Data, r.URL, token)
	}
	const apply, confirm = `button[value="apply"]`, "form.pf-v6-c-form button"
	b.signIn(r.User, r.Password)

	b.inspect(t, axe, "no-sites", "/console/sites/", false)
	b.visit("/console/nodes/")
	b.click(`main a[href="/console/sites/-/new"]`)
	b.set("name", "ship", "labels", "kind=ship")
	b.click(confirm)
	b.inspect(t, axe, "site-new", "/console/sites/ship", false)
	b.inspect(t, axe, "site-change", "/console/sites/-/change?name=ship", false)
	b.set("every", "1s")
	b.click(apply)
	b.visit("/console/sites/-/token?name=ship")
	b.click(confirm)
	b.inspectResponse(t, axe, "site-token-shown")
	join()

	b.inspect(t, axe, "rollout-new", "/console/rollouts/-/change", false)
	b.set("object", "base", "sites", "kind=ship", "repository", "fleet/app")
	b.click(apply)
	ship.Await("the first image", has("1"))
	b.inspect(t, axe, "rollout-buttons", "/console/rollouts/base", false)
	b.inspect(t, axe, "rollout-change", "/console/rollouts/-/change?name=base", false)
	b.set("newest", "2", "order", "pushed")
	b.click(apply)
	b.inspectResponse(t, axe, "rollout-question")
	b.reads(t, "1 site (ship) will delete 1 image: fleet/app:1.")
	b.click(confirm)
	ship.Await("the deletion", func() error {
		if refused, is := errors.AsType[*skerry.StatusError](has("1")()); !is || refused.Status != http.StatusNotFound {
			return errors.New("the site still has fleet/app:1")
		}
		return nil
	})

	b.inspect(t, axe, "site-token", "/console/sites/-/token?name=ship", false)
	b.reads(t, "The site ship has joined. This cuts it off")
	b.click(confirm)
	b.do("reload the token", chromedp.Reload())
	join()
	b.visit("/console/sites/ship")
	b.reads(t, "2 of 2 ready")

	b.inspect(t, axe, "rollout-delete", "/console/rollouts/-/delete?name=base", false)
	b.reads(t, "2 images safe from retention and pruning: fleet/app:2, fleet/app:3.")
	b.click(confirm)
	b.inspect(t, axe, "site-delete", "/console/sites/-/delete?name=ship", false)
	b.click(confirm)
	b.reads(t, "There is no site yet.")
	ship.Await("the image that stays", has("3"))
}

// set fills in fields. typed alternates their IDs and their values.
func (b *tab) set(typed ...string) {
	b.t.Helper()
	for i := 0; i < len(typed); i += 2 {
		get(b, "set "+typed[i], chromedp.Evaluate[string](
			"document.getElementById("+strconv.Quote(typed[i])+").value = "+strconv.Quote(typed[i+1])))
	}
}

// inspectResponse is [tab.inspect] for the present page, which is the response to a form.
func (b *tab) inspectResponse(t *testing.T, axe, page string) {
	t.Helper()
	get(b, "load axe-core", chromedp.Evaluate[bool](axe+";true"))
	for _, width := range []int64{desktop, phone} {
		b.look(width, false)
		get(b, "new width", chromedp.Poll[bool]("document.getAnimations().length === 0"))
		if dir := os.Getenv("PICTURES"); dir != "" {
			picture(b, filepath.Join(dir, fmt.Sprintf("%s-%d.png", page, width)), width)
		}
		if wide := get(b, "width", chromedp.Evaluate[int64]("document.documentElement.scrollWidth")); wide > width {
			t.Errorf("%s: the page is %d pixels wide", page, wide)
		}
		if found := get(b, "run axe-core", chromedp.Evaluate[[]string](barriers, chromedp.EvalAwaitPromise)); len(found) > 0 {
			t.Errorf("%s: %s", page, strings.Join(found, "\n"))
		}
	}
}
