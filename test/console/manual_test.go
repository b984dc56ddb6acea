//go:build console

package console

import (
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

func testManualPages(t *testing.T, r *registry) {
	axe, b := axeCore(t), r.open()
	b.signIn("mira", password)
	for name, path := range map[string]string{
		"manual":         "",
		"manual-search":  "?q=rate+limit",
		"manual-nothing": "?q=xyzzy",
		"manual-images":  "everyday",
		"manual-code":    "proxies",
		"manual-tables":  "sizing",
	} {
		b.inspect(t, axe, name, "/console/manual/"+path, false)
	}
}

func testManualWithoutJavaScript(t *testing.T, r *registry) {
	b := r.open()
	call(b, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true})
	b.signIn("mira", password)
	b.resize(desktop, windowHeight)
	b.click(`#nav a[href="/console/manual/"]`)
	b.click(`main a[href="/console/manual/tutorial"]`)
	b.do("search", chromedp.SendKeys(chromedp.CSS(`main input[name="q"]`), "support bundle"))
	b.enter()
	b.click(".sk-hits li:first-child a")
	if title := get(b, "read", chromedp.TextContent(chromedp.CSS(":target"))); title != "Collect a support bundle" {
		t.Errorf("the first result leads to %q", title)
	}
}

// painted waits for the fonts, which change the height of a page, and for a frame, before which Chromium drops keys.
const painted = `document.fonts.ready.then(() => new Promise(
	done => requestAnimationFrame(() => requestAnimationFrame(() => done(true)))))`

// cutOff returns the classes of the boxes that hide a part of their content.
const cutOff = `[...document.querySelectorAll("body :is(div, main, pre)")].filter(e =>
	getComputedStyle(e).overflow !== "visible" &&
	(e.scrollHeight > e.clientHeight + 1 || e.scrollWidth > e.clientWidth + 1)
).map(e => e.className)`

func testLongPages(t *testing.T, r *registry) {
	const paper, lowWindow = 720, 400 // pixels
	b := r.open()
	b.signIn("mira", password)
	for _, path := range []string{"/console/manual/troubleshooting", "/console/images/web/shop"} {
		call(b, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Media: "screen"})
		b.resize(desktop, lowWindow)
		b.visit(path)
		get(b, "wait for the page", chromedp.Evaluate[bool](painted, chromedp.EvalAwaitPromise))
		b.do("press End", chromedp.KeyEvent(kb.End))
		get(b, "scroll to the end of "+path, chromedp.Poll[bool](
			`scrollY > 0 && document.querySelector("main").getBoundingClientRect().bottom <= innerHeight`))
		b.resize(paper, windowHeight)
		call(b, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Media: "print"})
		if boxes := get(b, "print", chromedp.Evaluate[[]string](cutOff)); len(boxes) > 0 {
			t.Errorf("%s is cut off on paper, in %q", path, boxes)
		}
	}
}
