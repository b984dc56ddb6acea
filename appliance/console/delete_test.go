package console_test

import (
	"net/url"
	"regexp"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

// form returns the hidden fields of the form on a page that has the action.
func form(t *testing.T, page, action string) url.Values {
	t.Helper()
	_, rest, is := strings.Cut(page, `action="`+action+`"`)
	if !is {
		t.Fatalf("there is no form for %s:\n%s", action, content(page))
	}
	rest, _, _ = strings.Cut(rest, "</form>")
	fields := url.Values{}
	for _, f := range regexp.MustCompile(`type="hidden" name="(\w+)" value="([^"]*)"`).FindAllStringSubmatch(rest, -1) {
		fields.Add(f[1], f[2])
	}
	return fields
}

// content returns the text of a page without its tags, head and menu.
func content(page string) string {
	_, page, _ = strings.Cut(page, "<main")
	page = regexp.MustCompile(`<[^>]*>`).ReplaceAllString(page, " ")
	return strings.Join(strings.Fields(page), " ")
}

func wantText(t *testing.T, page string, all ...string) {
	t.Helper()
	for _, text := range all {
		if !strings.Contains(page, text) {
			t.Errorf("the page does not say %q:\n%s", text, content(page))
		}
	}
}

func TestUndoLeavesWhatWasPushedAnew(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	for _, tag := range []string{"1", "2", "3"} {
		r.push("web/shop", tag, "image "+tag)
	}
	before := r.tags()
	mira := r.account("mira", "registry-editor")
	const page = "/console/images/web/shop"
	text := mira.leads(page+"/-/delete", url.Values{"tag": {"1", "2"}, "to": {page}}, page)
	wantText(t, text, "2 tags were deleted: 1, 2.")
	undo := form(t, text, page+"/-/undo")
	if _, again := mira.get(page); strings.Contains(again, "were deleted") {
		t.Error("the result is shown twice")
	}
	r.push("web/shop", "2", "something new")
	now := r.tags()
	text = mira.leads(page+"/-/undo", undo, page)
	wantText(t, text, "1 tag was restored: 1.", "web/shop:2 is unchanged: the tag exists again.")
	if got := r.tags(); got != strings.Fields(before)[0]+" "+now {
		t.Errorf("after undoing, the tags are %s; they were %s, then %s", got, before, now)
	}
}

func TestImageWithoutATagIsDeletedAndRestored(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	r.push("web/shop", "1", "old")
	r.push("web/shop", "1", "new")
	mira := r.account("mira", "registry-editor")
	const page, untagged = "/console/images/web/shop", "/console/images/web/shop?view=untagged"
	_, text := mira.get(untagged)
	old := regexp.MustCompile(`name="digest" value="([^"]+)"`).FindStringSubmatch(text)
	if len(old) == 0 {
		t.Fatalf("there is no image to choose: %s", content(text))
	}
	text = mira.leads(page+"/-/delete", url.Values{"digest": {old[1]}, "to": {untagged}}, untagged)
	wantText(t, text, "1 image was deleted.", "Every image has a tag")
	text = mira.leads(page+"/-/undo", form(t, text, page+"/-/undo"), untagged)
	wantText(t, text, "1 image was restored.", old[1])
}

func TestRepositoryIsDeletedByItsName(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	r.push("web/shop", "1", "one")
	r.push("web/shop", "2", "two")
	r.must(r.admin.ChangeTagRules(t.Context(), func([]meta.TagRule) ([]meta.TagRule, error) {
		return []meta.TagRule{{Repositories: "web/*", Tags: "keep"}}, nil
	}))
	before := r.tags()
	mira := r.account("mira", "registry-editor")
	const ask = "/console/images/web/shop/-/delete-repository"
	if status, text := mira.get(ask); status != 200 || !strings.Contains(text, "It has 2 tags") {
		t.Errorf("the question: %d\n%s", status, content(text))
	}
	status, text, _ := mira.post(ask, url.Values{"typed": {"web/shopp"}})
	if status != 400 || r.tags() != before {
		t.Errorf("with a wrong name: %d, %s", status, r.tags())
	}
	wantText(t, text, `value="web/shopp"`, "The name is web/shop.")
	text = mira.leads(ask, url.Values{"typed": {"web/shop"}}, "/console/images/")
	wantText(t, text, "2 tags were deleted: 1, 2.")
	undo := form(t, text, "/console/images/web/shop/-/undo")
	_, text = mira.get("/console/images/web/shop")
	wantText(t, text, "Restore web/shop:1", "Restore web/shop:2")
	mira.leads("/console/images/web/shop/-/undo", undo, "/console/images/")
	if got := r.tags(); got != before {
		t.Errorf("after undoing, the tags are %s, want %s", got, before)
	}
}

func TestAllThatMatchAreDeletedAsAsked(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	for i := range 60 {
		r.push("web/shop", "pr-"+string(rune('a'+i/10))+string(rune('0'+i%10)), "image")
	}
	r.push("web/shop", "1.0", "image")
	mira := r.account("mira", "registry-editor")
	_, text := mira.get("/console/images/web/shop?q=pr-")
	wantText(t, text, "All 60 that match", `href="/console/images/web/shop/-/delete?q=pr-"`)
	_, text = mira.get("/console/images/web/shop/-/delete?q=pr-")
	wantText(t, text, "Delete 60 tags of web/shop?", "pr-f8, pr-f9</p>")
	r.push("web/shop", "pr-new", "image")
	fields := regexp.MustCompile(`name="tags" value="([^"]*)"`).FindStringSubmatch(text)
	text = mira.leads("/console/images/web/shop/-/delete",
		url.Values{"tags": {fields[1]}, "to": {"/console/images/web/shop"}}, "/console/images/web/shop")
	wantText(t, text, "60 tags were deleted: pr-a0, pr-a1, pr-a2, pr-a3, pr-a4, 55 others.")
	if got := r.tags(); !strings.HasPrefix(got, "1.0=") || strings.Count(got, "=") != 2 {
		t.Errorf("the tags are %s", got)
	}
	undo := form(t, text, "/console/images/web/shop/-/undo")
	mira.leads("/console/images/web/shop/-/undo", undo, "/console/images/web/shop")
	if got := strings.Count(r.tags(), "="); got != 62 {
		t.Errorf("after undoing, there are %d tags", got)
	}
}

func TestDeletedImagesAreRestoredByWhoMayPush(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	r.push("web/shop", "1", "one")
	r.push("web/shop", "2", "two")
	r.push("payments/ledger", "1", "three")
	before := r.tags()
	mira, ann := r.account("mira", "registry-editor"), r.account("ann", "registry-viewer")
	_, err := r.admin.DeleteImages(t.Context(), api.ImagesRequest{Images: []string{"web/shop:*", "payments/ledger:1"}},
		func(api.ImagesReport) {})
	r.must(err)
	if _, text := ann.get("/console/deleted/"); strings.Contains(text, "web/shop") || strings.Contains(text, "ledger") {
		t.Errorf("who may not restore sees\n%s", content(text))
	}
	_, text := mira.get("/console/deleted/")
	if wantText(t, text, "web/shop:1", "web/shop:2"); strings.Contains(text, "ledger") {
		t.Errorf("the page has a name that its reader may not see\n%s", content(text))
	}
	if _, text := mira.get("/console/deleted/?by=me"); strings.Contains(text, "web/shop:1") {
		t.Error("the list of own deletions has those of others")
	}
	if _, text := mira.get("/console/deleted/?q=shop:2"); strings.Contains(text, "web/shop:1") {
		t.Error("the search finds everything")
	}
	text = mira.leads("/console/deleted/-/restore",
		url.Values{"what": {"web/shop:1", "web/shop:2"}, "to": {"/console/deleted/"}}, "/console/deleted/")
	wantText(t, text, "2 tags were restored: ", "There is nothing to restore")
	if got := r.tags(); got != before {
		t.Errorf("the tags are %s, want %s", got, before)
	}
}

func TestDeletedImagesAreLostForGoodAfterAQuestion(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	r.push("web/shop", "1", "a secret")
	root := r.visitor(r.admin.User, r.admin.Password)
	text := root.leads("/console/images/web/shop:1/-/delete", url.Values{"tag": {"1"}}, "/console/images/web/shop:1")
	wantText(t, text, "There is no web/shop:1")
	_, text = root.get("/console/deleted/")
	wantText(t, text, `action="/console/disk/"`, "Delete all permanently")
	_, _, head := root.post("/console/disk/", url.Values{"do": {"free"}})
	_, text = root.get(head.Get("Location"))
	wantText(t, text, `value="free-now"`, "Would be permanently deleted")
	if _, text = root.get("/console/deleted/"); !strings.Contains(text, "Restore web/shop:1") {
		t.Error("the question has deleted something")
	}
	_, _, head = root.post("/console/disk/", url.Values{"do": {"free-now"}})
	_, _ = root.get(head.Get("Location"))
	if _, text = root.get("/console/deleted/"); strings.Contains(text, "web/shop:1") {
		t.Errorf("the image is still there: %s", content(text))
	}
}
