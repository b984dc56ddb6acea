//go:build console

package console

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"skerry.dev/skerry/test/await"
)

// sectionForms selects the forms that can change something.
const sectionForms = `[...document.querySelectorAll("main form[method=post]")]`

// submitTwice submits each form twice, on a page that the browser has just shown or restored. It lets no form leave the
// page, and returns the forms that would not have been sent exactly once.
const submitTwice = sectionForms + `.flatMap(form => {
	let sent = 0;
	const count = e => { sent += !e.defaultPrevented; e.preventDefault(); };
	addEventListener("submit", count);
	dispatchEvent(new PageTransitionEvent("pageshow", {persisted: true}));
	form.noValidate = true;
	form.requestSubmit();
	form.requestSubmit();
	removeEventListener("submit", count);
	return sent === 1 ? [] : [form.getAttribute("action") + " is sent " + sent + " times"];
})`

// submitSignedOut ends the session, sends each form, and returns those whose answer hides that nothing was saved.
const submitSignedOut = `fetch("/console/signout", {method: "POST"}).then(() => Promise.all(` + sectionForms + `.map(
	async form => {
		const to = form.getAttribute("action") ?? location.href;
		const answer = await fetch(to, {method: "POST", body: new URLSearchParams(new FormData(form))});
		return (await answer.text()).includes("Your change was not saved") ? [] : [to + " is dropped in silence"];
	}))).then(all => all.flat())`

func TestSlips(t *testing.T) {
	r := start(t)
	t.Run("all forms", func(t *testing.T) { testAllForms(t, r.in(t)) })
	t.Run("double click and Back", func(t *testing.T) { testDoubleClickAndBack(t, r.in(t)) })
	t.Run("form in a new tab", func(t *testing.T) { testFormInNewTab(t, r.in(t)) })
	t.Run("long names in the overview", func(t *testing.T) { testLongNamesInOverview(t, r.in(t)) })
}

// testAllForms tries a double click and an ended session with each form.
func testAllForms(t *testing.T, r *registry) {
	r.control("/tokens/ci?expires=never&role=registry-editor&on=web", object{})
	r.call(http.MethodPut, "/tagrules", []object{{"Repositories": "web/*", "Tags": "2.14.*"}})
	r.control("/images/delete", object{"images": []string{"web/shop:2.13.3"}})
	for _, step := range []string{"COPY first /", "COPY second /"} {
		r.push(image{"web/shop:moved", []string{"amd64"}, []layer{{step, 1000}}, ""})
	}
	for _, doc := range []string{
		`kind: ResourceQuota, metadata: {name: web}, spec: {namespace: web, hard: {storage: 10Gi}}`,
		`kind: Rollout, metadata: {name: base}, spec: {images: [{repository: web/shop}]}`,
	} {
		r.control("/objects/apply", object{"document": "{apiVersion: skerry.dev/v1, " + doc + "}"})
	}

	b := r.open()
	for _, page := range []string{
		"images/-/new", "images/web/shop", "images/web/shop?view=protected", "images/web/shop:moved",
		"images/web/shop:moved/-/copy", "images/web/shop/-/delete?q=pr-", "images/web/shop/-/delete-repository",
		"images/web/shop/-/public", "images/web/shop/-/private",
		"deleted/", "teams/web", "teams/-/new", "accounts/", "accounts/-/edit?name=mira", "accounts/-/delete?name=mira",
		"robots/", "robots/-/secret?name=ci", "robots/-/delete?name=ci", "tokens/", "password/", "disk/", "nodes/",
		"upstreams/connect", "upstreams/import", "quotas/change", "quotas/delete?name=web", "retention/change",
		"webhooks/change", "sites/-/new", "sites/-/withdraw", "rollouts/base/-/pause", "accounts/-/password?name=mira",
		"rollouts/-/change", "rollouts/-/delete?name=base",
	} {
		b.signIn(r.User, r.Password)
		b.visit("/console/" + page)
		if get(b, "count the forms", chromedp.Evaluate[int](sectionForms+".length")) == 0 {
			t.Errorf("%s has no form", page)
		}

		faults := get(b, "click twice", chromedp.Evaluate[[]string](submitTwice))
		silent := get(b, "end the session", chromedp.Evaluate[[]string](submitSignedOut, chromedp.EvalAwaitPromise))
		for _, fault := range append(faults, silent...) {
			t.Errorf("%s: %s", page, fault)
		}
	}
}

// testDoubleClickAndBack creates a token with a double click, reloads its page, and uses a form again after Back.
func testDoubleClickAndBack(t *testing.T, r *registry) {
	b := r.open()
	b.signIn(r.User, r.Password)
	secret := func() string { return get(b, "read the secret", chromedp.TextContent(chromedp.CSS("#secret"))) }

	b.visit("/console/robots/")
	b.fill("name", "twice", "on", "web")
	ctx, cancel := context.WithTimeout(b.ctx, patience)
	defer cancel()
	if _, err := chromedp.RunResponse(ctx, chromedp.DoubleClick(chromedp.CSS("form.pf-v6-c-form button"))); err != nil {
		t.Fatal(err)
	}
	first := secret()
	b.do("reload", chromedp.Reload())
	b.says("The token twice was created.")
	if secret() != first {
		t.Error("a reload shows another secret")
	}

	const collect = `document.querySelector("button[value=collect]").click(); true`
	b.visit("/console/disk/")
	get(b, "collect", chromedp.Evaluate[bool](collect))
	firstJob := b.awaitPage("/console/jobs/")
	get(b, "go back", chromedp.Evaluate[bool]("history.back(); true"))
	b.awaitPage("/console/disk/")
	get(b, "collect again", chromedp.Evaluate[bool](collect))
	if b.awaitPage("/console/jobs/") == firstJob {
		t.Error("after Back, the form has started no job")
	}
}

// testFormInNewTab checks that a page still sends forms after a click with Ctrl, which opens the answer in a new tab.
func testFormInNewTab(t *testing.T, r *registry) {
	b := r.open()
	b.signIn(r.User, r.Password)
	b.visit("/console/disk/")
	sent := get(b, "click with Ctrl, and then twice without it", chromedp.Evaluate[[]bool](`{
		const sent = [], button = document.querySelector("button[value=collect]");
		addEventListener("submit", e => { sent.push(!e.defaultPrevented); e.preventDefault(); });
		for (const ctrlKey of [true, false, false]) {
			button.dispatchEvent(new MouseEvent("click", {ctrlKey, bubbles: true, cancelable: true}));
		}
		sent;
	}`))
	if !slices.Equal(sent, []bool{true, true, false}) {
		t.Errorf("these clicks have sent the form: %v", sent)
	}
}

// awaitPage waits for a page below prefix, and returns its path. It also sees a page that Back has restored, for which
// the browser reports no response.
func (b *tab) awaitPage(prefix string) (path string) {
	b.t.Helper()
	await.Within(patience).Until(b.t, "the browser is at "+prefix, func() bool {
		ctx, cancel := context.WithTimeout(b.ctx, patience)
		defer cancel()
		// This fails while the browser changes the page.
		path, _ = chromedp.Run(ctx, chromedp.Evaluate[string](`document.readyState === "complete" ? location.pathname : ""`))
		return strings.HasPrefix(path, prefix)
	})
	return path
}

// testLongNamesInOverview checks that long names do not push the column Size out of its card.
func testLongNamesInOverview(t *testing.T, r *registry) {
	pusher := strings.Repeat("buildserver", 4)
	r.control("/users/"+pusher, object{"password": password})
	r.control(fmt.Sprintf("/grants?role=registry-editor&kind=User&subject=%s&on=web", pusher), object{})
	name := "web/" + strings.Repeat("component/", 6) + "service:1"
	r.push(image{name, []string{"amd64"}, []layer{{"COPY service /", 1000}}, pusher})

	b := r.open()
	b.signIn(r.User, r.Password)
	b.resize(desktop, windowHeight)
	b.visit("/console/")
	if fault := get(b, "layout", chromedp.Evaluate[string](layoutFault)); fault != "" {
		t.Errorf("the overview has %s", fault)
	}
}
