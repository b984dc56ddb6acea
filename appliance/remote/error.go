package remote

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/google/go-containerregistry/pkg/v1/remote/transport"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/outbound"
)

// ErrOurs is returned if the repository belongs to this registry, which cannot be its own upstream.
var ErrOurs = fmt.Errorf("this is the registry itself; %w", problem.CopyImage.For(""))

// ErrBlocked is returned if image.config blocks the registry.
var ErrBlocked = errors.New("registry is blocked by spec.registrySources of image.config")

// ErrOffline is returned if the Upstream object sets the registry offline.
var ErrOffline = errors.New("upstream is set offline by spec.offline of its Upstream object")

// ErrSpent is returned if the monthly budget of the upstream is used up.
var ErrSpent = errors.New("monthly limit of the upstream is used up: spec.link.monthlyBytes of its Upstream object")

// ErrClosed is returned outside of the time windows of the upstream.
var ErrClosed = errors.New("upstream is closed at this time by spec.link.windows of its Upstream object")

// ErrMirrored is returned if a mirror set forbids to ask the registry itself, and names no mirror for the tags.
var ErrMirrored = errors.New("source must not be contacted (mirrorSourcePolicy: NeverContactSource), " +
	"and no ImageTagMirrorSet names a mirror for its tags")

// ErrUnsure comes with the result of one source, to which a source that has failed may have added something.
var ErrUnsure = errors.New("another source has failed")

// ErrSchema1 is returned for an image in a format that registries no longer accept.
var ErrSchema1 = fmt.Errorf("image has the retired format Docker schema 1; convert the image%w",
	problem.ConvertImage.For(""))

// verdictHeader is the header in which Skerry sends [Error.Verdict].
const verdictHeader = "Skerry-Verdict"

// PausePrefix comes before the length of the pause in the text of an [Error].
const PausePrefix = "; a new attempt is possible in "

// An Error describes why a request to another registry failed.
type Error struct {
	From       string        // the repository, or the host
	By         string        // the host that has failed, if the registry redirected the request to another host
	Status     int           // the HTTP status of the answer; 0 if there was no valid answer
	RetryAfter time.Duration // how long the registry will not be asked again; 0 means that it may be asked at once
	Renewal    time.Time     // when the registry accepts requests again after a 429; zero if it does not say
	Demanded   bool          // the registry itself has set RetryAfter
	Verdict    string        // set if the gate or a block of another Skerry denies the image; Err has the reason
	Err        error         // the cause; may be nil

	general     bool      // the failure concerns more than the requested object
	intercepted bool      // the response is not from a registry, but from a firewall or a proxy
	basic       bool      // the registry checks the login in each request, and has no tokens
	nameUnknown bool      // it is a 404 with the code NAME_UNKNOWN, which a token service may also send
	conceals    bool      // it is a 401 for one repository, after an accepted or anonymous login
	wrongLogin  bool      // it is a 401 for the login alone, as in docker login
	ofName      bool      // nothing shows that a login is wrong, so a 401 or a 403 concerns the repository
	despite     *Error    // the failure of another login or mirror, which may have the object; may be nil
	since       time.Time // when the failures began, if there were several in a row
	rounds      int       // how many pauses have passed since then

	overload bool      // see [traffic.showsOverload]
	subject  subject   // zero if no request was sent
	sent     time.Time // when the attempt began; its end if it has moved bytes
	lane     lane      // of the request, or of the one that needed this login
	traffic  *traffic  // of the registry; may be nil
	probe    func()    // lets one request pass the pause of the host or the object; may be nil
}

// Error implements error.
func (e *Error) Error() string {
	if errors.Is(e.Err, ErrOurs) || errors.Is(e.Err, ErrBlocked) || errors.Is(e.Err, ErrSchema1) || e.Unasked() ||
		errors.Is(e.Err, ErrUnread) ||
		e.Status == 0 && (Partial(e.Err) || errors.Is(e.Err, errPage) || e.Err != nil && InThisRegistry(e.From)) {
		return DisplayName(e.From) + ": " + e.Err.Error()
	}
	text := DisplayName(e.From)
	if e.By != "" {
		text += fmt.Sprintf(" redirects to %.300s, which", e.By)
	}
	switch {
	case e.Status != 0:
		text += fmt.Sprintf(" returned %d %s", e.Status, http.StatusText(e.Status))
	case errors.As(e.Err, new(*outbound.ProxyError)):
		text += " was not reached"
	case brokeOff(e.Err), errors.Is(e.Err, errDrips):
		text += " did not send its whole response"
	default:
		text += " did not respond as a registry"
	}
	if e.Err != nil {
		text += ": " + e.Err.Error()
	}
	if e.RetryAfter > 0 {
		left := max(e.RetryAfter, time.Until(e.Renewal))
		text += PausePrefix + (left + time.Second - 1).Truncate(time.Second).String()
	}
	if e.despite != nil {
		text += "; the image may exist, because " + e.despite.Error()
	}
	return text
}

// Unwrap returns the cause.
func (e *Error) Unwrap() error { return e.Err }

// Unasked reports whether the registry was not asked, because an Upstream object or a mirror set forbids it.
func (e *Error) Unasked() bool {
	return slices.ContainsFunc([]error{ErrOffline, ErrSpent, ErrClosed, ErrMirrored},
		func(why error) bool { return errors.Is(e.Err, why) })
}

// Remedy returns the probable cause of a 401 or a 403, and what to do.
func (e *Error) Remedy() string {
	switch {
	case e.Verdict != "":
		return "only an administrator of the upstream can allow this image"
	case !e.isOfRegistry():
		return "a firewall or a proxy may block the request: allow this host there"
	case e.ofName:
		return "the repository does not exist in the upstream, or this registry may not read it: check the name"
	}
	return "the upstream needs credentials: add or correct its pull secret"
}

// isOfRegistry reports whether the registry itself has failed, and neither a firewall nor the target of a redirect.
func (e *Error) isOfRegistry() bool { return e.By == "" && !e.intercepted }

// refused reports whether another login may get another answer. Some registries answer 404 for objects that a login may
// not see, and rate limits apply to each login separately.
func (e *Error) refused() bool {
	return slices.Contains([]int{
		http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound, http.StatusTooManyRequests,
	}, e.Status)
}

// orBetter returns the more informative of the errors of two logins. other may be nil. A 404 ranks above a 401 or 403,
// because the login was accepted. A 429 ranks above both, and the shorter pause wins.
func (e *Error) orBetter(other *Error) *Error {
	if other == nil || !e.refused() || e.Status > other.Status ||
		e.Status == other.Status && e.RetryAfter < other.RetryAfter {
		return e
	}
	return other
}

// Rejected reports whether a registry has responded with a 4xx status that is not [Temporary].
func Rejected(err error) bool {
	var e *Error
	return errors.As(err, &e) && !temporaryStatus(e.Status) &&
		e.Status >= http.StatusBadRequest && e.Status < http.StatusInternalServerError
}

// Throttled reports whether a registry has responded with 429.
func Throttled(err error) bool {
	e, is := errors.AsType[*Error](err)
	return is && e.Status == http.StatusTooManyRequests
}

// A priorityError is an Error that ranks above others. If plain HTTP is allowed, both schemes are tried. Then a failed
// connection with TLS says least, because the registry may have no TLS.
type priorityError struct{ err *Error }

// Error implements error.
func (e priorityError) Error() string { return e.err.Error() }

// Unwrap returns the Error.
func (e priorityError) Unwrap() error { return e.err }

// asError returns err as an Error about the repository from. Its text does not have the secrets.
func asError(from string, err error, secrets ...string) *Error {
	known, refused := (*Error)(nil), priorityError{}
	if errors.As(err, &refused) {
		err = refused.err
	}
	if errors.As(err, &known) {
		e := *known
		e.From = from
		if e.Err != nil && !errors.As(e.Err, new(*withheldError)) {
			e.Err = redactError(e.Err, secrets)
		}
		return &e
	}
	var answer *transport.Error
	if !errors.As(err, &answer) {
		if InThisRegistry(from) {
			err = withoutURL(err)
		}
		return &Error{From: from, Err: redactError(err, secrets)}
	}
	return &Error{
		From: from, Status: answer.StatusCode, Err: reasonOf(answer.Errors, secrets),
		nameUnknown: answer.StatusCode == http.StatusNotFound && namesUnknown(answer.Errors),
	}
}

// publicError is an error in the form that clients may see. It has only the first line, because the library puts the
// server's answer into the other lines. That server may not be a registry, and may be reachable only from this machine.
type publicError struct {
	text string
	err  error
}

// shownMax limits how much of an error clients see, in bytes.
const shownMax = 512

// redactError returns err in the form that clients may see. A registry may repeat the secrets that it was sent.
func redactError(err error, secrets []string) error {
	line, _, _ := strings.Cut(Hide(err.Error(), secrets...), "\n")
	return publicError{strings.ToValidUTF8(line[:min(len(line), shownMax)], ""), err}
}

// Error implements error.
func (t publicError) Error() string { return t.text }

// Unwrap returns the whole error, whose text must not be shown.
func (t publicError) Unwrap() error { return t.err }
