//go:build console

package console

import (
	"context"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// tabsMax is how often a test presses Tab until it is at a link.
const tabsMax = 80

// find signs in and finds an image, in a browser that does without something.
func find(t *testing.T, b *tab) {
	t.Helper()
	b.signIn("mira", password)
	if at := b.path(); at != "/console/" {
		t.Fatalf("after signing in, the browser is at %s", at)
	}
	b.do("search", chromedp.SendKeys(chromedp.CSS("#find"), "shop:2.14"))
	b.enter()
	b.click(`main a[href="/console/images/web/shop:2.14.0"]`)
	if text := get(b, "read", chromedp.TextContent(chromedp.CSS("h1"))); text != "web/shop:2.14.0" {
		t.Errorf("the page is about %q", text)
	}
	text := get(b, "read", chromedp.TextContent(chromedp.CSS("main")))
	if !strings.Contains(text, "podman pull "+host+"/web/shop:2.14.0") {
		t.Errorf("the page does not say how to pull: %s", text)
	}
}

// enter presses Enter, which leads to another page.
func (b *tab) enter() {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, patience)
	defer cancel()
	if _, err := chromedp.RunResponse(ctx, chromedp.KeyEvent(kb.Enter)); err != nil {
		b.t.Fatalf("press Enter: %v", err)
	}
}

func testWithoutJavaScript(t *testing.T, r *registry) {
	b := r.open()
	call(b, emulation.SetScriptExecutionDisabled, emulation.SetScriptExecutionDisabledParams{Value: true})
	find(t, b)
	b.visit("/console/images/web/shop")
	b.do("sort", chromedp.SetValue(chromedp.CSS("#sort"), "name"))
	b.click("noscript button")
	if at := b.path(); at != "/console/images/web/shop?q=&sort=name" {
		t.Errorf("after sorting, the browser is at %s", at)
	}
	b.do("choose a tag", chromedp.Click(chromedp.CSS(`[aria-label="Select pr-1203"]`)))
	b.click(`.sk-bulk button`)
	b.undo("pr-1203")
	b.click(".sk-to-dark")
	if class := get(b, "colours", chromedp.AttributeValue(chromedp.CSS("html"), "class")); class.Value != "sk-dark" {
		t.Errorf("the colours are %q", class.Value)
	}
	if at := b.path(); at != "/console/images/web/shop?q=&sort=name" {
		t.Errorf("after choosing colours, the browser is at %s", at)
	}
	b.do("open the menu", chromedp.Click(chromedp.CSS(".sk-menu summary")))
	b.click(".sk-menu button")
	b.visit("/console/images/web/shop")
	if text := get(b, "read", chromedp.TextContent(chromedp.CSS("h1"))); text != "You cannot view web/shop" {
		t.Errorf("after signing out, the page says %q", text)
	}
}

func testKeyboardAlone(t *testing.T, r *registry) {
	b := r.open()
	b.visit("/console/signin?to=/console/images/")
	b.do("type the name", chromedp.KeyEvent("mira"), chromedp.KeyEvent(kb.Tab))
	b.do("type the password", chromedp.KeyEvent(password))
	b.enter()
	b.do("go to the first link", chromedp.KeyEvent(kb.Tab))
	if text := b.focused("textContent"); text != "Skip to content" {
		t.Errorf("the first link is %q", text)
	}
	// chromedp.KeyEvent would type the character also if the page has used the key.
	call(b, input.DispatchKeyEvent, input.DispatchKeyEventParams{Type: "keyDown", Key: "/", Code: "Slash", Text: "/"})
	call(b, input.DispatchKeyEvent, input.DispatchKeyEventParams{Type: "keyUp", Key: "/", Code: "Slash"})
	if id := b.focused("id"); id != "find" {
		t.Fatalf("after /, the focus is on %q", id)
	}
	b.do("type", chromedp.KeyEvent("2.14"))
	b.enter()
	b.tabTo("textContent", "web/shop:2.14.0")
	b.enter()
	if at := b.path(); at != "/console/images/web/shop:2.14.0" {
		t.Errorf("the browser is at %s", at)
	}
	b.visit("/console/images/web/shop")
	b.tabTo("ariaLabel", "Select pr-1204")
	b.do("choose a tag", chromedp.KeyEvent(" "))
	b.do("go to the end", chromedp.Evaluate[chromedp.Void](`document.querySelector("main").focus()`))
	b.tabTo("textContent", "Delete")
	b.enter()
	get(b, "focus on Undo", chromedp.Poll[bool](`document.activeElement.textContent.trim() === "Undo"`))
	b.focused("textContent")
	b.enter()
	b.says("1 tag was restored: pr-1204.")
}

// tabTo presses Tab until an element has the focus whose property has the value.
func (b *tab) tabTo(property, value string) {
	b.t.Helper()
	for range tabsMax {
		b.do("go on", chromedp.KeyEvent(kb.Tab))
		if b.focused(property) == value {
			return
		}
	}
	b.t.Fatalf("the keyboard does not reach %q", value)
}

// undo restores a tag that was deleted, with the button beside the result.
func (b *tab) undo(tag string) {
	b.t.Helper()
	b.says("1 tag was deleted: " + tag + ".")
	b.click(".pf-v6-c-alert__action button")
	b.says("1 tag was restored: " + tag + ".")
}

// says fails the test unless the page has a text.
func (b *tab) says(want string) {
	b.t.Helper()
	if text := get(b, "read", chromedp.TextContent(chromedp.CSS("main"))); !strings.Contains(text, want) {
		b.t.Fatalf("the page does not say %q: %s", want, text)
	}
}

// focused returns a property of the element that has the focus. The focus must be visible there, or around it.
func (b *tab) focused(property string) string {
	b.t.Helper()
	const visible = `[document.activeElement,
		document.activeElement.closest(".pf-v6-c-text-input-group, .pf-v6-c-form-control")].some(
		e => e && getComputedStyle(e).outlineStyle !== "none")`
	if !get(b, "focus", chromedp.Evaluate[bool](visible)) {
		b.t.Error("the focus is not visible")
	}
	return get(b, "focus", chromedp.Evaluate[string]("(document.activeElement."+property+" ?? '').trim()"))
}

func testListsFollowWhatIsTyped(t *testing.T, r *registry) {
	b := r.open()
	b.signIn("mira", password)
	b.visit("/console/images/")
	b.do("type", chromedp.SendKeys(chromedp.CSS("#q"), "gate"))
	rows := `[...document.querySelectorAll("[data-list] tbody th")].map(e => e.textContent.trim()).join(" ")`
	get(b, "list", chromedp.Poll[bool](rows+` === "web/gateway"`))
	if at := b.path(); !strings.Contains(at, "q=gate") {
		t.Errorf("the address does not follow: %s", at)
	}
	b.click(`main a[href="/console/images/web/gateway"]`)
	b.click(`main a[href="/console/images/web/gateway:1.4.0"]`)
	get(b, "clipboard", chromedp.Evaluate[bool]("navigator.clipboard.writeText = async t => { window.copied = t }; true"))
	b.do("copy", chromedp.Click(chromedp.CSS("[data-copy]")))
	get(b, "copied", chromedp.Poll[bool](`window.copied === document.querySelector(".sk-code code").textContent`))
	if said := b.said(); said != "" {
		t.Errorf("the browser's console has messages:\n%s", said)
	}
}
