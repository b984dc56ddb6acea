package console

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/meta"
)

var (
	errBusy   = errors.New("too many pages are being rendered")
	errForm   = errors.New("the form cannot be read")
	errMethod = errors.New("method not allowed")

	errEmptyPage = errors.New("the list ends before this page")

	errLargeForm = fmt.Errorf("the form is over the limit of %d KiB, so nothing was changed; send less at a time",
		formMax>>10)
)

// An errorPage is an error page. It describes the error and the remedy.
type errorPage struct {
	Icon, Title, Text string
	Request           string // a random ID that the log line has too
	SignIn            bool   // whether signing in as another user may help
}

// fail responds with an error page for err, or redirects to the sign-in page or to the first page of a list.
func (pr *pageRequest) fail(err error) {
	expired := errors.Is(err, auth.ErrExpired)
	if expired || errors.Is(err, api.ErrUnauthorized) || isUnauthorized(err) {
		pr.redirect(signInPath + "?" + pr.signInNotice(expired) + url.Values{"to": {pr.currentURL()}}.Encode())
		return
	}

	if errors.Is(err, errEmptyPage) {
		first, _ := pages(pr.r.URL, "")
		pr.redirect(strings.TrimSuffix(pr.r.URL.Path+first, "?"))
		return
	}

	status, p := pr.problemOf(err)
	if status == 0 {
		return
	}
	if pr.r.Method == http.MethodPost {
		p.Text += pr.savedNotice(status, p.Text)
	}
	pr.showProblem(status, p)
}

// signInNotice returns the parameter that selects the message of the sign-in page, with its separator, or "". The
// console never repeats a form after the sign-in, because another person may sign in.
func (pr *pageRequest) signInNotice(expired bool) string {
	switch {
	case pr.shown != nil:
		return "partly&"
	case pr.r.Method == http.MethodPost:
		return "unsaved&"
	case expired:
		return "ended&"
	}
	return ""
}

// savedNotice returns the sentence to add to the text about a failed form, so that the user knows what became of the
// change. After an error of the server, that is unknown.
func (pr *pageRequest) savedNotice(status int, text string) string {
	switch {
	case pr.shown != nil, strings.Contains(strings.ToLower(text), "nothing was changed"):
		return ""
	case status < http.StatusInternalServerError, !pr.calledAPI:
		return " Your change was not saved."
	}
	return " Your change may not have been saved. Check it before you repeat it."
}

// problemOf is the one place that maps errors to statuses. The status is 0 if the browser has disconnected.
func (pr *pageRequest) problemOf(err error) (int, errorPage) {
	var limit *api.LimitError
	var refused *api.Failure // a response of the control API
	failed := func(text string) errorPage {
		return errorPage{Icon: "warning", Title: "The request failed", Text: text}
	}
	switch {
	case meta.Absent(err), errors.Is(err, meta.ErrName):
		return http.StatusNotFound, pr.notFoundPage()
	case errors.Is(err, auth.ErrOtherSite):
		return http.StatusForbidden, failed("Another site has sent this form. Nothing was changed.")
	case errors.Is(err, auth.ErrImpersonation):
		return http.StatusForbidden, failed(inWords(err))
	case errors.Is(err, api.ErrForbidden):
		return http.StatusForbidden, pr.forbidden()
	case errors.Is(err, errLargeForm):
		return http.StatusRequestEntityTooLarge, failed(inWords(err))
	case errors.Is(err, errMethod):
		return http.StatusMethodNotAllowed, failed("This page does not take forms. Nothing was changed.")
	case errors.Is(err, api.ErrInvalid), errors.Is(err, errForm):
		return http.StatusBadRequest, failed("The address of this page is invalid. Continue from the image list.")
	case errors.Is(err, errJobs):
		return http.StatusTooManyRequests, errorPage{Icon: "warning", Title: "Try again later", Text: inWords(err)}
	case errors.As(err, &refused) && (refused.Code != http.StatusInternalServerError || pr.viewer.Admin):
		return refused.Code, failed(inFormWords(refused))
	case errors.As(err, &limit):
		pr.w.Header().Set("Retry-After", strconv.Itoa(limit.RetryAfter))
		return http.StatusTooManyRequests, failed(limitText(limit))
	case errors.Is(err, api.ErrUnsure), errors.Is(err, auth.ErrUnavailable):
		return http.StatusServiceUnavailable, failed("Your permissions cannot be checked: " + auth.Sentence(err) + ".")
	case errors.Is(err, errBusy), errors.Is(err, context.DeadlineExceeded):
		return http.StatusServiceUnavailable, failed("The registry is busy, and pulls have priority. Try again shortly.")
	case errors.Is(err, meta.ErrUnavailable):
		return http.StatusServiceUnavailable, failed("This node cannot reach the other nodes. Try again in a moment.")
	case errors.Is(err, context.Canceled):
		return 0, errorPage{}
	}
	p := failed("See the registry log for the reason.")
	p.Request = rand.Text()[:8]
	pr.Log.ErrorContext(pr.r.Context(), "page failed", "path", pr.r.URL.Path, "request", p.Request, "err", err)
	return http.StatusInternalServerError, p
}

// limitText says why the reader must wait, and for how long.
func limitText(limit *api.LimitError) string {
	if limit.Reason != "" {
		return "You must wait: " + limit.Error() + "."
	}
	return "Too many logins have failed. Try again in " + strconv.Itoa(limit.RetryAfter) + " s."
}

// showProblem answers with a page about a problem, or with plain text if even that page fails.
func (pr *pageRequest) showProblem(status int, p errorPage) {
	if err := pr.show(status, "problem.html", p.Title, "", p); err != nil {
		pr.Log.ErrorContext(pr.r.Context(), "page failed", "path", pr.r.URL.Path, "err", err)
		http.Error(pr.w, "The request failed. See the registry log for the reason.", http.StatusInternalServerError)
	}
}

// isUnauthorized reports whether err is a 401 answer of the control API.
func isUnauthorized(err error) bool {
	var refused *api.Failure
	return errors.As(err, &refused) && refused.Code == http.StatusUnauthorized
}

// forbidden returns the error page for a reader who lacks the role for a page or a form.
func (pr *pageRequest) forbidden() errorPage {
	p := errorPage{Icon: "lock", SignIn: true}
	p.Title = "You cannot view this page"
	p.Text = "An administrator of the registry can grant you access."
	if pr.r.Method == http.MethodPost {
		p.Title = "Permission denied"
		p.Text = "Nothing was changed. An administrator can grant you access."
	}
	if pr.shown != nil { // an earlier step of the form was saved
		p.Text = "An administrator can grant you access."
	}
	return p
}

// notFoundPage returns the page for a 404. The text does not reveal whether a repository is missing or only hidden from
// the reader.
func (pr *pageRequest) notFoundPage() errorPage {
	p := errorPage{Icon: "search", Title: "Page not found", Text: "Continue from the image list."}
	name, is := strings.CutPrefix(pr.r.URL.Path, imagesRoot)
	switch {
	case !is:
		return p
	case pr.viewer.Admin: // nothing is hidden from an administrator
		return errorPage{
			Icon: "search", Title: "There is no " + name,
			Text: "It was never pushed, or it was deleted. The Deleted page lists what you can restore.",
		}
	}
	return errorPage{
		Icon: "lock", Title: "You cannot view " + name, SignIn: true,
		Text: "It may not exist. An administrator of its namespace can grant you access.",
	}
}

// reasonOf returns the reason why an operation has failed, for the page with its form. Unlike [formErrorOf], it also
// returns problems that are not in the form, such as those of another registry. ok is false if the user must sign in,
// or if the control API has given no reason.
func reasonOf(err error) (m formError, ok bool) {
	var failed *api.Failure
	switch {
	case errors.Is(err, errJobs):
		return formError{inWords(err), http.StatusTooManyRequests}, true
	case errors.As(err, &failed) && failed.Code != http.StatusUnauthorized:
		return formError{inFormWords(failed), failed.Code}, true
	}
	return m, false
}
