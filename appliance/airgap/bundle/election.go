package bundle

import (
	"bytes"
	"errors"
	"io"
	"net/http"

	"skerry.dev/skerry/appliance/remote"
)

// refusalBytesMax is how much is read of a response with an error.
const refusalBytesMax = 64 << 10

// ask sends a request, and repeats it after an election in the registry's cluster. If the body is a stream, the caller
// must do that; see [ofElection].
func (t Target) ask(r *http.Request) (*http.Response, error) {
	if r.Body != nil && r.GetBody == nil {
		return t.askOnce(r)
	}

	for retry := (remote.Retry{Waits: t.Waits}); ; {
		answer, err := t.askOnce(r)
		if err != nil {
			return nil, err
		}
		if !remote.OfElection(answer.StatusCode, answer.Header) {
			return answer, nil
		}

		text, _ := io.ReadAll(io.LimitReader(answer.Body, refusalBytesMax)) // a part is enough for a message
		_ = answer.Body.Close()                                             // text replaces it
		answer.Body = io.NopCloser(bytes.NewReader(text))
		if !retry.AfterElection(r.Context()) {
			return answer, nil
		}

		r = r.Clone(r.Context())
		if r.GetBody != nil {
			r.Body, _ = r.GetBody() // cannot fail for bytes
		}
	}
}

// ofElection is [remote.OfElection] for an error.
func ofElection(err error) bool {
	refused, is := errors.AsType[*RefusedError](err)
	return is && remote.OfElection(refused.Status, refused.head)
}
