package peer

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"unicode"
)

var (
	// ErrNotSent means that the other node has not acted, because it could not be reached or refused the connection.
	ErrNotSent = errors.New("request not sent")

	// ErrStalled means that the other side sent nothing for too long.
	ErrStalled = errors.New("connection stalled")

	// ErrNotMember means that the requesting node is not a member of the cluster, or no longer.
	ErrNotMember = errors.New("not a member of the cluster")

	// ErrUnknownCall means that the other node does not know the request, because its version is older.
	ErrUnknownCall = errors.New("unknown call")

	// ErrRequest means that the other node could not parse the request.
	ErrRequest = errors.New("bad request")

	// ErrTooLarge means that a body exceeds its limit.
	ErrTooLarge = errors.New("message too large")

	// ErrLoop means that a request was already forwarded once, and must not be forwarded again.
	ErrLoop = errors.New("request was forwarded already")

	// ErrAnswer means that the answer of the other node could not be parsed.
	ErrAnswer = errors.New("invalid response")
)

// A Sentinel is an error that keeps its identity between nodes. Codes are part of the protocol, so a code must never
// get another meaning.
type Sentinel struct {
	Code   string // lower case letters, digits and dashes
	Err    error
	Status int // the HTTP status; 0 means 503
}

// builtIn returns the sentinels of this package.
func builtIn() []Sentinel {
	return []Sentinel{
		{"not-member", ErrNotMember, http.StatusForbidden},
		{"unknown-call", ErrUnknownCall, http.StatusNotFound},
		{"bad-request", ErrRequest, http.StatusBadRequest},
		{"too-large", ErrTooLarge, http.StatusRequestEntityTooLarge},
		{"loop", ErrLoop, http.StatusLoopDetected},
		{"stalled", ErrStalled, http.StatusRequestTimeout},
		{"token-wrong", ErrTokenWrong, http.StatusForbidden},
		{"token-expired", ErrTokenExpired, http.StatusForbidden},
		{"token-unknown", ErrTokenUnknown, http.StatusForbidden},
		{"secret-wrong", ErrSecretWrong, http.StatusForbidden},
		{"unreachable", ErrUnreachable, http.StatusConflict},
		{"secret-none", ErrSecretNone, http.StatusForbidden},
		{"joins-paused", ErrJoinsPaused, http.StatusServiceUnavailable},
	}
}

// A sentinelTable is a list of sentinels. Those of the caller come before those of this package.
type sentinelTable []Sentinel

// newSentinelTable returns the table of the caller's sentinels and those of this package.
func newSentinelTable(more []Sentinel) sentinelTable {
	t := make(sentinelTable, 0, len(more)+12)
	for _, s := range append(append(t, more...), builtIn()...) {
		if s.Status == 0 {
			s.Status = http.StatusServiceUnavailable
		}
		t = append(t, s)
	}
	return t
}

// match returns the sentinel that err matches, or one without a code.
func (t sentinelTable) match(err error) Sentinel {
	for _, s := range t {
		if errors.Is(err, s.Err) {
			return s
		}
	}
	return Sentinel{Status: http.StatusInternalServerError}
}

// writeError writes an answer with an error.
func (t sentinelTable) writeError(w http.ResponseWriter, err error) {
	s := t.match(err)
	h := w.Header()
	if s.Code != "" {
		h.Set(headerError, s.Code)
	}
	message := err.Error()
	message = message[:min(len(message), messageMax)]
	h.Set("Content-Type", "text/plain; charset=utf-8")
	h.Set("Content-Length", strconv.Itoa(len(message)))
	w.WriteHeader(s.Status)
	_, _ = io.WriteString(w, message) // if this fails, the other node is gone
}

// A RemoteError is an error that another node has answered with. It matches the [Sentinel] with its code.
type RemoteError struct {
	Server  string // the server ID of that node
	Status  int
	Code    string // empty if the error matches no sentinel
	Message string // the text of the error on that node
	err     error
}

// Error returns the message, preceded by the node that it comes from.
func (e *RemoteError) Error() string {
	if e.Message == "" {
		return fmt.Sprintf("%s returned %d", e.Server, e.Status)
	}
	return e.Server + ": " + e.Message
}

// Unwrap returns the sentinel, or nil if this node does not know the code.
func (e *RemoteError) Unwrap() error { return e.err }

// readError reads an answer that fail has written. The caller must close the body.
func (t sentinelTable) readError(server string, resp *http.Response) error {
	e := &RemoteError{Server: server, Status: resp.StatusCode, Code: resp.Header.Get(headerError)}
	// If reading breaks off, the first part of the message suffices.
	b, _ := io.ReadAll(io.LimitReader(resp.Body, messageMax))
	e.Message = strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, string(b))
	for _, s := range t {
		if e.Code != "" && s.Code == e.Code {
			e.err = s.Err
			break
		}
	}
	return e
}
