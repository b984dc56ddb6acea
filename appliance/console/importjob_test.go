package console_test

import (
	"html"
	"net/http"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/test/await"
	"skerry.dev/skerry/test/faketime"
)

const importPath = "/console/upstreams/import"

// An importWorld is a registry with an upstream, whose responses a test can replace.
type importWorld struct {
	*visitor

	far    *registry
	source string // web/shop of far
	// intercept reports whether it has answered a request for far.
	intercept atomic.Pointer[func(http.ResponseWriter, *http.Request) bool]
}

func startImportWorld(t *testing.T) *importWorld {
	t.Helper()
	near := startRegistry(t)
	w := &importWorld{visitor: near.visitor(near.admin.User, near.admin.Password), far: startRegistry(t)}
	target, err := url.Parse(w.far.url)
	near.must(err)
	proxy := httputil.NewSingleHostReverseProxy(target)
	s := faketime.NewServer(http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		if f := w.intercept.Load(); f == nil || !(*f)(out, r) {
			proxy.ServeHTTP(out, r)
		}
	}))
	t.Cleanup(func() {
		s.CloseClientConnections()
		s.Close()
	})

	w.source = s.Listener.Addr().String() + "/web/shop"
	_, err = near.admin.SetUpUpstream(t.Context(), api.UpstreamSetup{
		Name: "far", Registry: s.URL, Create: true, SkipTest: true, Username: "admin", Password: w.far.admin.Password,
	})
	near.must(err)
	return w
}

// send posts a form, and returns the page of its job once that page has the text until.
func (w *importWorld) send(path string, form url.Values, until string) (page string) {
	w.Helper()
	status, page, head := w.post(path, form)
	if status != http.StatusSeeOther {
		w.Fatalf("%s: status %d\n%s", path, status, content(page))
	}
	await.Within(time.Minute).Until(w.T, "the job says "+until, func() bool {
		_, page = w.get(head.Get("Location"))
		return strings.Contains(page, until) || !strings.Contains(page, "data-again")
	})
	if !strings.Contains(page, until) {
		w.Fatalf("the job does not say %q:\n%s", until, content(page))
	}
	return page
}

// start sends the form for the tags of the source.
func (w *importWorld) start(do, tags, until string) string {
	w.Helper()
	return w.send(importPath, url.Values{"source": {w.source}, "tags": {tags}, "into": {"web/shop"}, "do": {do}}, until)
}

// press presses the button on the page of a job.
func (w *importWorld) press(page, button, until string) string {
	w.Helper()
	form := regexp.MustCompile(`(?s)action="(/console/jobs/[^"]*)".*?>` + button + `<`).FindStringSubmatch(page)
	if form == nil {
		w.Fatalf("there is no button %s:\n%s", button, content(page))
	}
	return w.send(form[1], url.Values{}, until)
}

// labelled returns a text that only the page of a job with this label has.
func labelled(label string) string { return `data-list="` + label + `"` }

func TestAnImportAsksBeforeItReplacesATag(t *testing.T) {
	w := startImportWorld(t)
	for _, tag := range []string{"1", "2"} {
		w.far.push("web/shop", tag, "old")
	}
	w.start("import", "*", labelled("Done"))
	before := w.tags()
	for _, tag := range []string{"1", "2"} {
		w.far.push("web/shop", tag, "new")
	}
	newer := strings.Fields(w.far.tags())

	question := w.start("import", "*", labelled("Needs an answer"))
	if w.tags() != before {
		t.Fatalf("the tags have become %s", w.tags())
	}
	w.far.push("web/shop", "2", "unseen")
	w.far.push("web/shop", "3", "unseen")
	wantText(t, w.press(question, "Replace 2 tags", labelled("Incomplete")), "web/shop:2: the source has not delivered")
	if want := newer[0] + " " + strings.Fields(before)[1]; w.tags() != want {
		t.Errorf("the tags are %s, want %s", w.tags(), want)
	}
}

func TestAnAnswerDoesNotCoverALaterPush(t *testing.T) {
	faketime.Parallel(t)
	w := startImportWorld(t)
	w.far.push("web/shop", "1", "far")
	w.push("web/shop", "1", "shown")
	form := url.Values{"source": {w.source + ":1"}, "into": {"web/shop"}, "do": {"import"}}
	question := w.send(importPath, form, labelled("Needs an answer"))

	w.push("web/shop", "1", "unseen")
	before := w.tags()
	question = w.press(question, "Replace 1 tag", labelled("Needs an answer"))
	if w.tags() != before {
		t.Fatalf("the tags have become %s", w.tags())
	}
	if w.press(question, "Replace 1 tag", labelled("Done")); w.tags() != w.far.tags() {
		t.Errorf("the tags are %s, want %s", w.tags(), w.far.tags())
	}
}

func TestAnImportOfSeveralTagsAsksAboutAPushedOne(t *testing.T) {
	faketime.Parallel(t)
	w := startImportWorld(t)
	for _, tag := range []string{"1", "2"} {
		w.far.push("web/shop", tag, "far "+tag)
	}
	estimate := w.start("plan", "*", labelled("Done"))
	w.push("web/shop", "2", "pushed")
	pushed := w.tags()

	question := w.press(estimate, "Import", labelled("Needs an answer"))
	if !strings.HasSuffix(w.tags(), pushed) || strings.Contains(question, "left out") {
		t.Fatalf("the tags are %s, and the page says:\n%s", w.tags(), content(question))
	}
	if w.press(question, "Replace 1 tag", labelled("Done")); w.tags() != w.far.tags() {
		t.Errorf("the tags are %s, want %s", w.tags(), w.far.tags())
	}
}

func TestAnEstimateImportsWhatItHasShown(t *testing.T) {
	faketime.Parallel(t)
	w := startImportWorld(t)
	w.far.push("web/shop", "1", "one")
	shown := w.far.tags()
	single := url.Values{"source": {w.source + ":1"}, "into": {"web/shop"}, "do": {"plan"}}
	wantText(t, w.send(importPath, single, labelled("Done")), "Duration", "web/shop:1", ">Import<")
	estimate := w.start("plan", "*", labelled("Done"))

	w.far.push("web/shop", "2", "two")
	if w.press(estimate, "Import", labelled("Done")); w.tags() != shown {
		t.Errorf("the tags are %s, want %s", w.tags(), shown)
	}
}

func TestTagsThatMatchNothingAreNotDone(t *testing.T) {
	faketime.Parallel(t)
	w := startImportWorld(t)
	w.far.push("web/shop", "1", "one")
	for _, do := range []string{"plan", "import"} {
		wantText(t, w.start(do, "v*", labelled("No images")), "none of its 1 tags fits v*", "Back to the form")
		w.start(do, "1 v*", labelled("Incomplete"))
	}
}

// breakTags makes the tag 1 of the source fail alone, and lets last answer for the tag 3.
func (w *importWorld) breakTags(last http.HandlerFunc) {
	for _, tag := range []string{"1", "2", "3"} {
		w.far.push("web/shop", tag, tag)
	}
	w.intercept.Store(new(func(out http.ResponseWriter, r *http.Request) bool {
		switch r.URL.Path {
		case "/v2/web/shop/manifests/1":
			http.NotFound(out, r)
		case "/v2/web/shop/manifests/3":
			last(out, r)
		default:
			return false
		}
		return true
	}))
}

func TestACancelledImportListsWhatHasFailed(t *testing.T) {
	faketime.Parallel(t)
	w := startImportWorld(t)
	w.breakTags(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })

	running := w.start("import", "*", "1 image and")
	wantText(t, running, labelled("Running"), w.source+":1")
	wantText(t, w.press(running, "Cancel", labelled("Cancelled")), w.source+":1", "left out", "web/shop:2")
}

func TestAFailedImportListsWhatHasFailed(t *testing.T) {
	faketime.Parallel(t)
	w := startImportWorld(t)
	w.breakTags(func(out http.ResponseWriter, _ *http.Request) { out.WriteHeader(http.StatusUnauthorized) })

	wantText(t, w.start("import", "*", labelled("Failed")), w.source+":1", "left out")
	q := api.ImportRequest{Source: w.source, Filter: resource.TagFilter{Tags: []string{"*"}}}
	if r, err := w.admin.Import(t.Context(), q, func(api.ImportReport) {}); err == nil || len(r.Lacking) != 1 {
		t.Errorf("the API returns %+v and %v", r, err)
	}
}

func TestTheErrorsOfUpstreamFormsNameNoFlags(t *testing.T) {
	faketime.Parallel(t)
	const connect = "/console/upstreams/connect"
	private, _ := privateUpstream(t)
	w := startImportWorld(t)
	host, _, _ := strings.Cut(w.source, "/")
	for _, c := range []struct{ path, form, want string }{
		{connect, "object=far&address=" + host, "enter another Name"},
		{connect, "address=" + host + "/team", "enter the Address " + host},
		{connect, "address=" + host + "/repository/docker", "as the Address"},
		{connect, "object=A&address=" + host, `Name: "A"`},
		{connect, "address=[::1]:1", "enter a Name"},
		{connect, "address=" + private, "Paste the certificate"},
		{importPath, "source=" + private + "/team/app:1", "CA certificate"},
		{importPath, "source=" + host + "/web/*:1", "the field Tags"},
	} {
		form, err := url.ParseQuery(c.form)
		w.must(err)
		status, page := w.outcome(c.path, form)
		page = html.UnescapeString(regexp.MustCompile(`<[^>]*>`).ReplaceAllString(page, ""))
		if !strings.Contains(page, c.want) || strings.Contains(page, " --") || strings.Contains(page, "skerry ") {
			t.Errorf("%s: status %d, want %q and no command:\n%s", c.form, status, c.want, page)
		}
	}
}

func TestAnUpstreamIsOpenOnlyAfterAResponse(t *testing.T) {
	faketime.Parallel(t)
	const list, connect = "/console/upstreams/", "/console/upstreams/connect?name=far"
	w := startImportWorld(t)
	if _, page := w.get(list); !strings.Contains(page, "Not tested") || strings.Contains(page, ">Open<") {
		t.Errorf("before a test:\n%s", content(page))
	}
	wantText(t, w.leads(connect, w.form(connect), list), ">Open<")
}

func TestAMirrorHasAnIntervalAndShowsItsRuns(t *testing.T) {
	faketime.Parallel(t)
	const list, change = "/console/upstreams/", "/console/upstreams/change?name=far"
	w := startImportWorld(t)
	w.far.push("web/shop", "1", "one")
	_, page, _ := w.post(change, w.form(change, "repository", "web/shop", "every", "1m"))
	wantText(t, page, "Interval (spec.mirror[0].every)")
	w.leads(change, w.form(change, "repository", "web/shop", "every", "6h"), list)

	var m api.MirrorStatus
	await.Within(time.Minute).Until(t, "the mirror has run", func() bool {
		s, err := w.admin.FullStatus(t.Context())
		w.must(err)
		m = s.Upstreams[0].Mirrors[0]
		return m.LastRun != nil
	})
	if m.NextRun.Sub(*m.LastRun) != 6*time.Hour {
		t.Fatalf("the status is %+v", m)
	}
	_, page = w.get(list)
	wantText(t, page, "6h", m.LastRun.Format(time.RFC3339), m.NextRun.Format(time.RFC3339))
}

func TestAnOldConnectionFormUndoesNothing(t *testing.T) {
	faketime.Parallel(t)
	const connect = "/console/upstreams/connect?name=far"
	w := startImportWorld(t)
	host, _, _ := strings.Cut(w.source, "/")
	for _, c := range []struct {
		spec    string
		refused bool
	}{
		{"{registry: '" + host + "', offline: true, login: true, plainNames: true}", false},
		{"{registry: '" + host + "', sharePrivate: true}", true},
		{"{registry: '127.0.0.1:1', offline: true, sharePrivate: true}", true},
	} {
		old := w.form(connect, "username", "ann", "password", secret)
		old.Set("do", "save")
		w.apply("Upstream", "{name: far}", c.spec)
		before := w.stored("Upstream", "far")

		status, page := w.outcome(connect, old)
		if (status == http.StatusConflict) != c.refused || w.stored("Upstream", "far") != before {
			t.Errorf("%s: status %d, and the upstream is %s\n%s", c.spec, status, w.stored("Upstream", "far"), page)
		}
	}
}
