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

	errLargeForm = fmt.Errorf("the form is over the limit of %d KiB, so nothing was changed; send less at a time",
		formMax>>10)
)

// A problem is an error page. It describes the error and the remedy.
type problem struct {
	Icon, Title, Text string
	Request           string // a random ID that the log line has too
	SignIn            bool   // whether signing in as another user may help
}

// fail answers with an error page for err, or redirects to the sign-in page. It is the one place that maps errors to
// statuses.
func (v *visit) fail(err error) {
	var limit *api.LimitError
	var refused *api.Failure // an answer of the control API
	status := http.StatusInternalServerError
	p := problem{Icon: "warning", Title: "The request failed"}
	switch {
	case errors.Is(err, auth.ErrExpired):
		v.leadTo(signInPath + "?ended&" + url.Values{"to": {v.currentURL()}}.Encode())
		return
	case errors.Is(err, api.ErrUnauthorized), isUnauthorized(err):
		v.leadTo(signInPath + "?" + url.Values{"to": {v.currentURL()}}.Encode())
		return
	case meta.Absent(err), errors.Is(err, meta.ErrName):
		status, p = http.StatusNotFound, v.absent()
	case errors.Is(err, auth.ErrOtherSite):
		status = http.StatusForbidden
		p.Text = "Another site has sent this form. Nothing was changed."
	case errors.Is(err, auth.ErrImpersonation):
		status = http.StatusForbidden
		p.Text = inWords(err)
	case errors.Is(err, api.ErrForbidden):
		status, p = http.StatusForbidden, v.forbidden()
	case errors.Is(err, errLargeForm):
		status = http.StatusRequestEntityTooLarge
		p.Text = inWords(err)
	case errors.Is(err, errMethod):
		status = http.StatusMethodNotAllowed
		p.Text = "This page does not take forms. Nothing was changed."
	case errors.Is(err, api.ErrInvalid), errors.Is(err, errForm):
		status = http.StatusBadRequest
		p.Text = "The address of this page is invalid. Continue from the image list."
	case errors.Is(err, errJobs):
		status = http.StatusTooManyRequests
		p.Title = "Try again later"
		p.Text = inWords(err)
	case errors.As(err, &refused) && (refused.Code != http.StatusInternalServerError || v.viewer.Admin):
		status, p.Text = refused.Code, inWords(refused)
	case errors.As(err, &limit):
		status = http.StatusTooManyRequests
		p.Text = limitText(limit)
		v.w.Header().Set("Retry-After", strconv.Itoa(limit.RetryAfter))
	case errors.Is(err, errBusy), errors.Is(err, context.DeadlineExceeded):
		status = http.StatusServiceUnavailable
		p.Text = "The registry is busy, and pulls have priority. Try again shortly."
	case errors.Is(err, api.ErrUnsure), errors.Is(err, auth.ErrUnavailable):
		status = http.StatusServiceUnavailable
		p.Text = "Your permissions cannot be checked: " + auth.Sentence(err) + "."
	case errors.Is(err, meta.ErrUnavailable):
		status = http.StatusServiceUnavailable
		p.Text = "This node cannot reach the other nodes. Try again in a moment."
	case errors.Is(err, context.Canceled):
		return // the browser has disconnected
	default:
		p.Request = rand.Text()[:8]
		p.Text = "See the registry log for the reason. Nothing was changed."
		v.Log.ErrorContext(v.r.Context(), "page failed", "path", v.r.URL.Path, "request", p.Request, "err", err)
	}
	v.showProblem(status, p)
}

// limitText says why the reader must wait, and for how long.
func limitText(limit *api.LimitError) string {
	if limit.Reason != "" {
		return "You must wait: " + limit.Error() + "."
	}
	return "Too many logins have failed. Try again in " + strconv.Itoa(limit.RetryAfter) + " s."
}

// showProblem answers with a page about a problem, or with plain text if even that page fails.
func (v *visit) showProblem(status int, p problem) {
	if err := v.show(status, "problem.html", p.Title, "", p); err != nil {
		v.Log.ErrorContext(v.r.Context(), "page failed", "path", v.r.URL.Path, "err", err)
		http.Error(v.w, "The request failed. See the registry log for the reason.", http.StatusInternalServerError)
	}
}

// isUnauthorized reports whether err is a 401 answer of the control API.
func isUnauthorized(err error) bool {
	var refused *api.Failure
	return errors.As(err, &refused) && refused.Code == http.StatusUnauthorized
}

// forbidden returns the error page for a reader who lacks the role for a page or a form.
func (v *visit) forbidden() problem {
	p := problem{Icon: "lock", SignIn: true}
	p.Title = "You cannot view this page"
	p.Text = "An administrator of the registry can grant you access."
	if v.r.Method == http.MethodPost {
		p.Title = "Permission denied"
		p.Text = "Nothing was changed. An administrator can grant you access."
	}
	return p
}

// absent returns the page for a 404. The text does not reveal whether a repository is missing or only hidden from the
// reader.
func (v *visit) absent() problem {
	p := problem{Icon: "search", Title: "Page not found", Text: "Continue from the image list."}
	name, is := strings.CutPrefix(v.r.URL.Path, imagesRoot)
	switch {
	case !is:
		return p
	case v.viewer.Admin: // nothing is hidden from an administrator
		return problem{
			Icon: "search", Title: "There is no " + name,
			Text: "It was never pushed, or it was deleted. The Deleted page lists what you can restore.",
		}
	}
	return problem{
		Icon: "lock", Title: "You cannot view " + name, SignIn: true,
		Text: "It may not exist. An administrator of its namespace can grant you access.",
	}
}

// reasonOf returns the reason why an operation has failed, for the page with its form. Unlike [mistakeOf], it also
// returns problems that are not in the form, such as those of another registry. ok is false if the user must sign in,
// or if the control API has given no reason.
func reasonOf(err error) (m mistake, ok bool) {
	var failed *api.Failure
	switch {
	case errors.Is(err, errJobs):
		return mistake{inWords(err), http.StatusTooManyRequests}, true
	case errors.As(err, &failed) && failed.Code != http.StatusUnauthorized:
		return mistake{inWords(failed), failed.Code}, true
	}
	return m, false
}
