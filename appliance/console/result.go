package console

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/plain/human"
)

const (
	cookieResult  = "skerry-result"
	resultSeconds = 60
	linesMax      = 5   // the most lines in a result
	lineMax       = 300 // the most bytes in a line, so that the result fits into a cookie
)

// A formResult describes the outcome of a form. It travels in a cookie, and the next page shows it once.
type formResult struct {
	Sign  string    `json:"sign"` // ok or warn
	Title string    `json:"title"`
	Lines []string  `json:"lines,omitempty"`
	Undo  *undoForm `json:"undo,omitempty"`
	Row   string    `json:"row,omitempty"` // as in [pageRequest]
}

// appliedResult returns the result for an applied object. Its warnings keep the words of skerry apply.
func appliedResult(title string, a api.Applied) formResult {
	if len(a.Warnings) > 0 {
		return formResult{Sign: "warn", Title: title, Lines: a.Warnings}
	}
	return formResult{Sign: "ok", Title: title}
}

// An undoForm is a form that restores the images that a user has deleted from a repository between From and Until. Both
// are Unix times in milliseconds.
type undoForm struct {
	Path  string `json:"path"`
	From  int64  `json:"from"`
	Until int64  `json:"until"`
}

// Icon returns the icon for Sign.
func (r formResult) Icon() string { return signIcon(r.Sign) }

// Class returns the CSS class for Sign.
func (r formResult) Class() string {
	if r.Sign == "ok" {
		return "pf-m-success"
	}
	return "pf-m-warning"
}

// redirectWithResult redirects to a page of the console, which shows the result.
func (pr *pageRequest) redirectWithResult(to string, r formResult) error {
	if warnings := pr.warnings(); warnings != nil {
		r.Sign, r.Lines = "warn", append(warnings, r.Lines...)
	}
	r.Title, r.Row = shorten(r.Title), shorten(pr.row)
	if more := len(r.Lines) - linesMax; more > 0 {
		r.Lines = append(r.Lines[:linesMax:linesMax], fmt.Sprintf("And %d more.", more))
	}
	for i, line := range r.Lines {
		r.Lines[i] = shorten(line)
	}
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	pr.setResult(pr.Authority.Seal(cookieResult, text), resultSeconds)
	pr.redirect(safeRedirectPath(to))
	return nil
}

// warnings returns the warnings that the control API has given during this request, as sentences.
func (pr *pageRequest) warnings() []string { return sentences(outcome.Warnings(pr.r.Context())) }

// sentences returns messages of the control API as sentences.
func sentences(messages []string) (all []string) {
	for _, text := range messages {
		all = append(all, inWords(errors.New(text)))
	}
	return all
}

// noteSaved notes a finished step of a form that has several. If a later step fails, the page with the error lists the
// finished ones. The form must redirect after its last step.
func (pr *pageRequest) noteSaved(step string) {
	if pr.shown == nil {
		pr.shown = &formResult{Sign: "warn", Title: "Only a part of the change was saved."}
	}
	pr.shown.Lines = append(pr.shown.Lines, step)
}

func (pr *pageRequest) setResult(sealed string, seconds int) {
	http.SetCookie(pr.w, &http.Cookie{
		Name: cookieResult, Value: sealed, Path: root, MaxAge: seconds, HttpOnly: true, SameSite: http.SameSiteLaxMode,
		Secure: pr.secure,
	})
}

// result returns the result of the last form, and deletes its cookie. It returns nil if there is no result.
func (pr *pageRequest) result() *formResult {
	if pr.shown != nil {
		return pr.shown
	}
	c, err := pr.r.Cookie(cookieResult)
	if err != nil || pr.r.Method != http.MethodGet {
		return nil
	}
	pr.setResult("", -1)
	text, err := pr.Authority.Unseal(cookieResult, c.Value)
	var r formResult
	if err != nil || json.Unmarshal(text, &r) != nil {
		return nil
	}
	return &r
}

func shorten(text string) string {
	if len(text) > lineMax {
		return strings.ToValidUTF8(text[:lineMax], "") + "…"
	}
	return text
}

// namesMax is how many names a result lists.
const namesMax = 5

// listing joins the first namesMax names, and adds the number of the others.
func listing(names []string) string {
	if more := len(names) - namesMax; more > 0 {
		names = append(names[:namesMax:namesMax], human.Count(more, "other", "others"))
	}
	return strings.Join(names, ", ")
}

// clock formats a time for display, in UTC.
func clock(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 UTC") }

// exactTime formats a time for a form. The text is the same on all nodes.
func exactTime(t time.Time) string { return t.UTC().Format(time.RFC3339Nano) }
