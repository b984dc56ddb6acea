package console_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/test/faketime"
)

func TestTagsPointWhereTheyAreTold(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	r.push("web/shop", "1", "old")
	old := r.tags()
	r.push("web/shop", "1", "new")
	mira := r.account("mira", "registry-editor")
	const page = "/console/images/web/shop:1"
	_, text := mira.get(page)
	text = mira.leads("/console/images/web/shop/-/point", form(t, text, "/console/images/web/shop/-/point"), page)
	wantText(t, text, "web/shop:1 points to "+strings.TrimPrefix(old, "1="), "Previously, it pointed to ")
	if got := r.tags(); got != old {
		t.Errorf("the tags are %s, want %s", got, old)
	}
	mira.leads(page+"/-/copy", url.Values{"typed": {"stable"}}, "/console/images/web/shop:stable")
	mira.leads(page+"/-/copy", url.Values{"typed": {"web/copy:1"}}, "/console/images/web/copy:1")
	if got := r.tags(); got != old+" stable="+strings.TrimPrefix(old, "1=") {
		t.Errorf("after copying, the tags are %s", got)
	}
	r.push("web/other", "1", "other")
	for typed, want := range map[string]int{
		"not a tag": http.StatusBadRequest, "payments/ledger:1": http.StatusForbidden, "": http.StatusBadRequest,
		"web/other:": http.StatusBadRequest,
	} {
		status, text, _ := mira.post(page+"/-/copy", url.Values{"typed": {typed}})
		if status != want || !strings.Contains(text, `value="`+typed+`"`) || !strings.Contains(text, `role="alert"`) {
			t.Errorf("copy to %q: %d, want %d\n%s", typed, status, want, content(text))
		}
	}
}

// protect makes a tag immutable in all repositories.
func (r *registry) protect(tag string) {
	r.Helper()
	r.must(r.admin.ChangeTagRules(r.Context(), func(rules []meta.TagRule) ([]meta.TagRule, error) {
		return append(rules, meta.TagRule{Repositories: "*", Tags: tag}), nil
	}))
}

func TestACopyReplacesOnlyTheImageOfItsQuestion(t *testing.T) {
	faketime.Parallel(t)
	const path = "/console/images/lab/shop:1/-/copy"
	for _, typed := range []string{"web/shop:1", "web/shop", "docker://web/shop:1", "`web/shop:1`,"} {
		r := startRegistry(t)
		r.push("lab/shop", "1", "tested")
		root := r.visitor(r.admin.User, r.admin.Password)
		next := root.ask(path, "typed", typed)
		for _, step := range []struct {
			repo, says string
			status     int
		}{
			{"web/shop", "Replace the image of web/shop:1?", http.StatusOK},
			{"web/shop", "This has changed since you were asked", http.StatusConflict},
			{"lab/shop", "This has changed since you were asked", http.StatusConflict},
			{"other/shop", "Replace the image of web/shop:1?", http.StatusOK},
		} {
			r.push(step.repo, "1", step.repo+step.says)
			before := r.tags()
			status, text, _ := root.post(path, next)
			if wantText(t, text, step.says); status != step.status || r.tags() != before {
				t.Fatalf("after a push to %s: status %d, tags %s", step.repo, status, r.tags())
			}
			next = answer(t, text, "typed", typed)
		}

		wantText(t, root.leads(path, next, "/console/images/web/shop:1"), "Previously, it pointed to")
		root.leads(path, root.ask(path, "typed", typed), "/console/images/web/shop:1") // the same image needs no question
	}
}

func TestARefusedCopyLeavesNothingInTheTarget(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	r.push("lab/shop", "rc", "new")
	r.push("web/shop", "stable", "released")
	r.push("web/shop", "late", "released")
	r.protect("stable")
	source, err := r.admin.Image(t.Context(), "lab/shop", "rc")
	r.must(err)

	for says, q := range map[string]api.CopyRequest{
		"the tag is immutable": {Target: "web/shop:stable"},
		"the tag has changed":  {Target: "web/shop:late", Expect: api.Expected{}},
	} {
		q.Source = "lab/shop:rc"
		if _, err := r.admin.CopyImage(t.Context(), q); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("copy to %s: %v", q.Target, err)
		}
	}
	root := r.visitor(r.admin.User, r.admin.Password)
	const path = "/console/images/lab/shop:rc/-/copy"
	_, text, _ := root.post(path, root.ask(path, "typed", "web/shop:stable"))
	wantText(t, text, "tag is immutable")

	if _, err := r.admin.Image(t.Context(), "web/shop", source.Digest.String()); err == nil {
		t.Error("the target has the image")
	}
	if deleted, err := r.admin.Deleted(t.Context(), ""); err != nil || len(deleted) > 0 {
		t.Errorf("deleted are %+v: %v", deleted, err)
	}
}

func TestACopyWithoutATagLeadsToItsDigest(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	r.push("lab/shop", "rc", "new")
	i, err := r.admin.Image(t.Context(), "lab/shop", "rc")
	r.must(err)
	root := r.visitor(r.admin.User, r.admin.Password)
	path := "/console/images/lab/shop@" + i.Digest.String() + "/-/copy"
	text := root.leads(path, root.ask(path, "typed", "web/shop"), "/console/images/web/shop@"+i.Digest.String())
	wantText(t, text, "without a tag")
}

func TestAListActsOnlyOnTheImagesOfItsRows(t *testing.T) {
	faketime.Parallel(t)
	r := startRegistry(t)
	for _, tag := range []string{"moved", "same", "gone"} {
		r.push("web/shop", tag, tag)
	}
	root := r.visitor(r.admin.User, r.admin.Password)
	list := formSample{page: "images/web/shop", action: "images/web/shop/-/delete"}
	path, deletion := root.open(list)
	_, protection := root.open(list)
	r.push("web/shop", "moved", "later")
	r.remove("web/shop:gone")

	protection.Set("tag", "gone")
	_, text := root.outcome("/console/images/web/shop/-/protect", protection)
	wantText(t, text, "nothing was changed")

	deletion["tag"] = []string{"moved", "same"}
	_, text = root.outcome(path, deletion)
	wantText(t, text, "1 tag was deleted: same.", "web/shop:moved is unchanged: the tag has moved")
}
