//go:build console

package console

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/chromedp/chromedp"
)

// TestImageQuestions follows the pages that come before an image is replaced or permanently deleted.
func TestImageQuestions(t *testing.T) {
	r, axe := start(t), axeCore(t)
	b := r.open()
	b.signIn(r.User, r.Password)
	b.visit("/console/images/web/shop:2.14.0")
	d := get(b, "digest", chromedp.Evaluate[string](`document.body.textContent.match(/sha256:[0-9a-f]{64}/)[0]`))
	b.inspect(t, axe, "digest", "/console/images/web/shop@"+d, false)

	for _, width := range []int64{desktop, phone} {
		b.look(width, false)
		b.visit("/console/images/web/shop:2.14.0/-/copy")
		b.do("type", chromedp.SendKeys(chromedp.CSS("#typed"), "web/gateway:1.4.0"))
		b.enter()
		b.reads(t, "Replace the image of web/gateway:1.4.0?")
		b.inspectQuestion(t, axe, width)
	}
	b.tabTo("textContent", "Copy and replace")
	b.enter()
	b.reads(t, "Previously, it pointed to")

	r.control("/images/delete", object{"images": []string{"web/shop:2.14.0", "web/checkout:2.3.1"}})
	b.inspect(t, axe, "deleted-purge", "/console/deleted/", false)
	b.click(`button[value="free"]`)
	b.reads(t, "Would be permanently deleted")
	b.reads(t, "web/checkout:2.3.1")
	b.inspect(t, axe, "purge", b.path(), false)

	b.visit("/console/deleted/")
	b.do("type", chromedp.SendKeys(chromedp.CSS("#q"), "checkout"))
	get(b, "no button beside a filter", chromedp.Poll[bool](`!document.querySelector('button[value="free"]')`))
}

// inspectQuestion checks the present page, which has no address of its own.
func (b *tab) inspectQuestion(t *testing.T, axe string, width int64) {
	t.Helper()
	if dir := os.Getenv("PICTURES"); dir != "" {
		picture(b, filepath.Join(dir, "replace-"+strconv.FormatInt(width, 10)+".png"), width)
	}
	if wide := get(b, "width", chromedp.Evaluate[int64]("document.documentElement.scrollWidth")); wide > width {
		t.Errorf("the question is %d pixels wide, and the window %d", wide, width)
	}
	get(b, "load axe-core", chromedp.Evaluate[bool](axe+";true"))
	for _, found := range get(b, "run axe-core", chromedp.Evaluate[[]string](barriers, chromedp.EvalAwaitPromise)) {
		t.Error(found)
	}
}
