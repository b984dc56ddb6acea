//go:build console

package console

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
)

// testForms fills in the forms for a configuration object and for the own password.
func testForms(t *testing.T, r *registry) {
	axe, admin := axeCore(t), r.open()
	admin.signIn(r.User, r.Password)
	admin.visit("/console/webhooks/change")
	admin.fill("object", "ci", "url", "http://127.0.0.1:1/hook", "events", "Puhs")
	admin.do("choose", chromedp.SetValue(chromedp.CSS("#addresses"), "Loopback"), chromedp.Click(chromedp.CSS("#suspend")))
	admin.click(`button[value="apply"]`)
	admin.says("Events (spec.events)")
	admin.do("correct the event", chromedp.SetValue(chromedp.CSS("#events"), "Push"))
	admin.click(`button[value="check"]`)
	admin.says("addresses: Loopback")
	admin.click(`button[value="apply"]`)
	admin.says("webhook/ci is created.")
	admin.says("Suspended")
	admin.inspect(t, axe, "webhooks", "/console/webhooks/", false)
	admin.visit("/console/webhooks/")
	admin.click(`form[action="/console/webhooks/test"] button`)
	admin.says("The test of ci has failed.")
	admin.inspect(t, axe, "webhook", "/console/webhooks/change?name=ci", false)
	admin.visit("/console/webhooks/change?name=ci")
	admin.fill("repositories", strings.Repeat("checkout", 12)+"/*")
	admin.click(`button[value="apply"]`)
	admin.visit("/console/webhooks/change?name=ci")
	admin.says("spec.repositories: - →")
	admin.inspect(t, axe, "history", "/console/webhooks/change?name=ci", false)
	const link = `document.querySelector('a[href*="before="]').getAttribute("href")`
	earlier := get(admin, "link", chromedp.Evaluate[string](link))
	admin.inspect(t, axe, "earlier", earlier, false)
	admin.says("Nothing changes until you apply them.")

	admin.visit("/console/teams/web")
	admin.click(`main a[href^="/console/quotas/change"]`)
	admin.fill("size", "10Gi")
	admin.click(`button[value="apply"]`)
	admin.visit("/console/teams/web")
	admin.says("10 GiB")

	r.control("/users/joe", object{"password": password})
	joe := r.open()
	joe.signIn("joe", password)
	joe.inspect(t, axe, "password", "/console/password/", false)
	joe.fill("old", password, "new", "a new password", "again", "a new password")
	joe.enter()
	joe.says("Your password was changed.")
}

// fill types into fields. typed alternates their IDs and the texts.
func (b *tab) fill(typed ...string) {
	b.t.Helper()
	for i := 0; i < len(typed); i += 2 {
		b.do("fill in "+typed[i], chromedp.SendKeys(chromedp.CSS("#"+typed[i]), typed[i+1]))
	}
}
