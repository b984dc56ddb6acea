//go:build console

package console

import (
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

func testManualPages(t *testing.T, r *registry) {
	axe, b := axeCore(t), r.open()
	b.signIn("mira", password)
	for name, path := range map[string]string{
		"manual":         "",
		"manual-search":  "?q=rate+limit",
		"manual-nothing": "?q=xyzzy",
		"manual-images":  "console",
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
