package registry

import "net/http"

// A ChallengeError is an [ErrUnauthorized] with the value of the header WWW-Authenticate.
type ChallengeError struct {
	Challenge string
	Advice    string // the message for the client; may be empty
	// OnlyScope is true if the caller has the permission, but its token was issued for other repositories or actions.
	OnlyScope bool
}

// Error implements error. The text does not have the challenge.
func (e *ChallengeError) Error() string { return ErrUnauthorized.Error() }

// Unwrap returns [ErrUnauthorized].
func (e *ChallengeError) Unwrap() error { return ErrUnauthorized }

// unauthorized returns the httpError for a request that needs a login. Without a detail, docker push takes the standard
// message for a short failure, and tries again for a minute.
func unauthorized(t target) *httpError {
	f := &httpError{status: http.StatusUnauthorized, code: codeUnauthorized, message: ErrUnauthorized.Error()}
	if t.repo != "" {
		f.detail = map[string]string{"name": string(t.repo)}
	}
	return f
}
