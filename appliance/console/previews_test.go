package console_test

import (
	"fmt"
	"html"
	"net/url"
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/test/faketime"
)

func TestEachTagThatAButtonDeletesIsOnAPage(t *testing.T) {
	faketime.Parallel(t)
	const tags = 510
	r := startRegistry(t)
	to := ocitest.Registry{URL: r.url, User: r.admin.User, Password: r.admin.Password}
	image := ocitest.NewImage("app").Push(t, to, "web/shop", "stable")
	for n := range tags {
		_, err := r.admin.CopyImage(t.Context(), api.CopyRequest{
			Source: "web/shop@" + image.Digest.String(), Target: fmt.Sprintf("web/shop:build-%03d", n),
		})
		r.must(err)
	}
	r.apply("RetentionPolicy", "{name: builds}",
		"{rules: [{repositories: [web/*], tags: [build-*], keep: {pushedWithin: 1ms}}]}")
	synctest.Sleep(time.Second)

	root := r.visitor(r.admin.User, r.admin.Password)
	preview := root.job(url.Values{"do": {"retention"}})
	next := regexp.MustCompile(`href="([^"]+)"><span[^>]*>Next page`).FindStringSubmatch(preview)
	if next == nil {
		t.Fatalf("the preview has no next page:\n%.300s", content(preview))
	}
	_, second := root.get(html.UnescapeString(next[1]))

	shown := map[string]bool{}
	for _, tag := range regexp.MustCompile(`build-\d+`).FindAllString(preview+second, -1) {
		shown[tag] = true
	}
	if len(shown) != tags {
		t.Errorf("the pages show %d tags, want %d", len(shown), tags)
	}
	wantText(t, root.job(answer(t, second, "do", "retention-now")), "Deleted 510 tags.")
}
