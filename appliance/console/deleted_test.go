package console_test

import (
	"html"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/plain/human"
	"skerry.dev/skerry/test/faketime"
)

const (
	deletedPath   = "/console/deleted/"
	restoreAction = "/console/deleted/-/restore"
)

// deletedRows returns the form of the deleted images, and the values of its rows, the newest first.
func (v *visitor) deletedRows() (fields url.Values, rows []string) {
	v.Helper()
	_, page := v.get(deletedPath)
	for _, row := range regexp.MustCompile(`name="one" value="([^"]*)"`).FindAllStringSubmatch(page, -1) {
		rows = append(rows, html.UnescapeString(row[1]))
	}
	_, fields = v.open(formSample{page: "deleted/", action: "deleted/-/restore"})
	return fields, rows
}

// deleteTwice deletes web/shop:1 with two images, and returns the tags before each deletion.
func (r *registry) deleteTwice() (older, newer string) {
	r.push("web/shop", "1", "older")
	older = r.tags()
	r.remove("web/shop:1")
	r.push("web/shop", "1", "newer")
	newer = r.tags()
	r.remove("web/shop:1")
	return older, newer
}

func TestARowRestoresItsOwnImage(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	older, newer := r.deleteTwice()
	root := r.visitor(r.admin.User, r.admin.Password)
	_, page := root.get(deletedPath)
	wantText(t, content(page), strings.TrimPrefix(older, "1="), strings.TrimPrefix(newer, "1="))

	fields, rows := root.deletedRows()
	fields.Set("one", rows[1])
	wantText(t, root.leads(restoreAction, fields, deletedPath),
		"1 tag was restored", "Retention rules do not delete a restored tag")
	if got := r.tags(); got != older {
		t.Errorf("the tags are %s, want %s", got, older)
	}

	fields, rows = root.deletedRows()
	fields.Set("one", rows[0])
	wantText(t, root.leads(restoreAction, fields, deletedPath),
		"Restored without a tag: "+strings.TrimPrefix(newer, "1="), "web/shop:1 is unchanged: the tag exists again")
	if got := r.tags(); got != older {
		t.Errorf("after the second row, the tags are %s, want %s", got, older)
	}
}

func TestOfTwoSelectedRowsTheNewerOneGetsTheTag(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	_, newer := r.deleteTwice()
	root := r.visitor(r.admin.User, r.admin.Password)
	fields, rows := root.deletedRows()
	fields["what"] = rows
	wantText(t, root.leads(restoreAction, fields, deletedPath), "Restored without a tag", "There is nothing to restore")
	if got := r.tags(); got != newer {
		t.Errorf("the tags are %s, want %s", got, newer)
	}
}

func TestTheRowOfATagRestoresNoLaterDeletion(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	r.push("web/shop", "keep", "shown")
	r.push("web/shop", "1", "shown")
	r.remove("web/shop:1")
	root := r.visitor(r.admin.User, r.admin.Password)
	fields, rows := root.deletedRows()
	fields.Set("one", rows[0])

	r.push("web/shop", "1", "later")
	r.remove("web/shop:1")
	before := r.state()
	wantText(t, root.leads(restoreAction, fields, deletedPath), "Nothing was restored.", "cannot be undone any more")
	if r.state() != before {
		t.Errorf("the registry has changed to %s", r.state())
	}
}

func TestUndoRestoresItsOwnDeletion(t *testing.T) {
	faketime.Parallel(t)
	const page = "/console/images/web/shop"
	r := startRegistry(t)
	r.push("web/shop", "keep", "keep")
	r.push("web/shop", "1", "mine")
	before := r.tags()
	mira := r.account("mira", "registry-editor")
	undo := form(t, mira.leads(page+"/-/delete", url.Values{"tag": {"1"}, "to": {page}}, page), page+"/-/undo")

	r.push("web/shop", "1", "theirs")
	r.remove("web/shop:1")
	wantText(t, mira.leads(page+"/-/undo", undo, page), "Retention rules do not delete a restored tag")
	if got := r.tags(); got != before {
		t.Errorf("the tags are %s, want %s", got, before)
	}
}

func TestDeletedImagesHaveTheirCause(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	untagged := func(repo string) string {
		r.push(repo, "1", "old")
		old, err := r.admin.Image(t.Context(), repo, "1")
		r.must(err)
		r.push(repo, "1", "new")
		return repo + "@" + old.Digest.String()
	}
	r.remove(untagged("hand/untagged"))
	r.push("hand/tagged", "1", "one")
	r.remove("hand/tagged:1")

	untagged("rule/pruned")
	_, err := r.admin.Prune(t.Context(), api.PruneRequest{KeepTagRevisions: new(1), KeepYoungerThan: new(time.Duration)})
	r.must(err)
	r.push("rule/retained", "a", "a")
	r.push("rule/retained", "b", "b")
	r.apply("RetentionPolicy", "{name: few}", "{rules: [{repositories: [rule/*], keep: {mostRecentlyPushedCount: 1}}]}")
	_, err = r.admin.Retain(t.Context(), api.RetentionRequest{})
	r.must(err)

	root := r.visitor(r.admin.User, r.admin.Password)
	for _, c := range []struct{ repo, stored, why, words string }{
		{"hand/untagged", "prune", "delete", "Deleted admin"},
		{"hand/tagged", "delete", "delete", "Deleted admin"},
		{"rule/pruned", "prune", "prune", "Expired by a rule admin"},
		{"rule/retained", "delete", "retention", "Expired by a retention rule admin"},
	} {
		all, err := r.admin.Deleted(t.Context(), c.repo)
		if err != nil || len(all) != 1 || all[0].Reason != c.stored || all[0].Why != c.why {
			t.Errorf("%s: %+v, %v", c.repo, all, err)
		}
		_, page := root.get(deletedPath + "?q=" + c.repo)
		wantText(t, content(page), c.words)
	}
}

func TestAPermanentDeletionNamesItsImagesEvenIfItFreesNothing(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	r.push("prod/app", "1", "shared")
	r.push("prod/app", "alias", "shared")
	r.push("web/shop", "1", "shared")
	r.push("web/shop", "first", "shared")
	for _, image := range []string{"prod/app:alias", "web/shop:first", "web/shop:1"} {
		r.remove(image)
	}

	root := r.visitor(r.admin.User, r.admin.Password)
	preview := root.job(url.Values{"do": {"free"}})
	wantText(t, preview, "This would free 0 B.", "web/shop:1", "web/shop:first", "Delete permanently")
	if strings.Contains(preview, "prod/app:alias") {
		t.Error("the preview names a tag that can be restored afterwards")
	}
	root.job(answer(t, preview, "do", "free-now"))
	if _, rows := root.deletedRows(); len(rows) != 1 || !strings.HasPrefix(rows[0], "prod/app:alias@") {
		t.Errorf("these rows are left: %q", rows)
	}
}

func TestThePageOfADigestShowsTheTagsThatItDeletes(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	r.push("web/shop", "1", "image")
	i, err := r.admin.Image(t.Context(), "web/shop", "1")
	r.must(err)
	root := r.visitor(r.admin.User, r.admin.Password)
	page := "images/web/shop@" + i.Digest.String()
	path, old := root.open(formSample{page: page, action: "images/web/shop/-/delete"})

	r.push("web/shop", "stable", "image")
	_, text := root.outcome(path, old)
	wantText(t, text, "nothing was changed", "Tags: 1 , stable", "Delete image and its tags", human.Digest(i.Digest))

	r.protect("stable")
	if _, text := root.get("/console/" + page); strings.Contains(text, "Delete image") {
		t.Error("the page offers to delete a protected tag")
	}
}
