//go:build console

package console

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/appliance/scans/scantest"
)

// longTag is a commit's hash with a prefix. It has 45 characters, and no place for a line break.
const longTag = "main_0b8d4e6a90c3d5e8f2a4b6c8d0e9a3b5c7d90846"

// selectedText selects the page's content, and returns the text that a user would copy.
const selectedText = `(() => {
	getSelection().selectAllChildren(document.querySelector("main"));
	const text = getSelection().toString();
	getSelection().empty();
	return text;
})()`

// miscopiedTags returns what a user would copy of each listed tag, if that is not the tag.
const miscopiedTags = `[...document.querySelectorAll(".sk-tags th > a[title]")].flatMap(link => {
	getSelection().selectAllChildren(link);
	const text = getSelection().toString();
	getSelection().empty();
	return text === link.title ? [] : [text];
})`

// overflowingBoxes returns the texts of the headings and cards whose content is too wide.
const overflowingBoxes = `[...document.querySelectorAll("main, main :is(h1, .pf-v6-c-card)")].filter(
	e => e.scrollWidth > e.clientWidth + 1).map(e => e.innerText.slice(0, 60))`

const objectsWithLongTags = `
apiVersion: skerry.dev/v1
kind: RetentionPolicy
metadata: {name: builds}
spec: {rules: [{repositories: [web/builds], keep: {mostRecentlyPushedCount: 1}}]}
---
apiVersion: skerry.dev/v1
kind: Rollout
metadata: {name: builds}
spec: {images: [{repository: web/builds}]}
`

func TestLongTagsHideNoColumnAndCanBeCopied(t *testing.T) {
	r := start(t)
	// The subtest's cleanup runs commands, so it must end before the server's context does.
	t.Run("pages", func(t *testing.T) { testLongTags(t, r.in(t)) })
}

func testLongTags(_ *testing.T, r *registry) {
	r.scanImages()
	longest := strings.Repeat(longTag, 3)[:128]
	r.addLongTags(longest)
	b := r.open()
	b.signIn(r.User, r.Password)

	for name, path := range map[string]string{
		"search": "images/?q=main_", "repository": "images/web/builds",
		"image": "images/web/builds:" + longest, "copy": "images/web/builds:" + longest + "/-/copy",
		"delete": "images/web/builds/-/delete?q=main_", "deleted": "deleted/",
		"repository-deleted": "images/web/builds?view=deleted", "activity": "activity/",
		"security": "security/", "package": "security/?q=noisy",
		"retention": "images/web/builds/-/preview", "rollout": "rollouts/builds",
	} {
		b.visit("/console/" + path)
		for _, width := range []int64{phone, 1024, 1200, desktop} {
			b.resize(width, windowHeight)
			get(b, "new width", chromedp.Poll[bool](
				fmt.Sprintf("innerWidth === %d && document.getAnimations().length === 0", width)))
			b.wantLongTagFits(fmt.Sprintf("long-tags-%s-%d", name, width), width)
		}
	}
}

// addLongTags creates present, blocked and deleted images with many findings.
func (r *registry) addLongTags(longest string) {
	deleted := longest[:127]
	files := ocitest.Tar(r.t, scantest.Release("debian", "13"), ocitest.Text("etc/debian_version", "13.1\n"),
		scantest.Dpkg(scantest.Deb("noisy", "1-1")))
	for _, tag := range []string{deleted, longTag, longest, "1.0"} {
		ocitest.Index(ocitest.NewImage(tag, files).On("amd64"), ocitest.NewImage(tag, files).On("arm64")).
			Push(r.t, r.Target(), "web/builds", tag)
		r.Must("scan", "web/builds:"+tag)
	}
	r.Must("tag", "create", "web/builds:"+longest, longest[:126])
	r.Must("rm", "web/builds:"+deleted)
	r.Must("block", "web/builds:"+longTag, "--reason", "a backdoor", "--yes")

	file := filepath.Join(r.t.TempDir(), "objects.yaml")
	if err := os.WriteFile(file, []byte(objectsWithLongTags), 0o600); err != nil {
		r.t.Fatal(err)
	}
	r.Must("apply", "-f", file)
}

func (b *tab) wantLongTagFits(name string, width int64) {
	get(b, "open details", chromedp.Evaluate[bool](
		`document.querySelectorAll("main details").forEach(e => e.open = true); true`))
	if dir := os.Getenv("PICTURES"); dir != "" && width == desktop {
		picture(b, filepath.Join(dir, name+".png"), width)
	}

	if fault := get(b, "layout", chromedp.Evaluate[string](layoutFault)); fault != "" {
		b.t.Errorf("%s has %s", name, fault)
	}
	if boxes := get(b, "boxes", chromedp.Evaluate[[]string](overflowingBoxes)); len(boxes) > 0 {
		b.t.Errorf("%s: the content is too wide in %q", name, boxes)
	}
	if text := get(b, "select", chromedp.Evaluate[string](selectedText)); !strings.Contains(text, longTag) {
		b.t.Errorf("%s: the copied text lacks the tag: %.200q", name, text)
	}
	if texts := get(b, "select tags", chromedp.Evaluate[[]string](miscopiedTags)); len(texts) > 0 {
		b.t.Errorf("%s: tags are copied as %q", name, texts)
	}
}
