package remote_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/remote"
)

// A fixedResult is a transport that returns err, or else a response with the status and the header.
type fixedResult struct {
	status int
	header http.Header
	err    error
}

func (f fixedResult) RoundTrip(r *http.Request) (*http.Response, error) {
	if f.err != nil {
		return nil, f.err
	}
	response := httptest.NewRecorder().Result()
	response.StatusCode, response.Header, response.Request = f.status, f.header, r
	return response, nil
}

func TestErrorsDoNotShowThePlaceholderHost(t *testing.T) {
	for name, result := range map[string]fixedResult{
		"not found":     {status: http.StatusNotFound},
		"unauthorized":  {status: http.StatusUnauthorized},
		"unavailable":   {status: http.StatusServiceUnavailable},
		"empty body":    {status: http.StatusOK},
		"bad redirect":  {status: http.StatusFound, header: http.Header{"Location": {"%"}}},
		"no connection": {err: io.EOF},
	} {
		c, err := remote.New(remote.Config{
			Name: "test", Transport: func(string, bool, bool) (http.RoundTripper, error) { return result, nil },
		})
		if err != nil {
			t.Fatal(err)
		}
		_, err = c.Tags(t.Context(), remote.Repository{Name: remote.ThisRegistry + "/team/app"})
		if err == nil || strings.Contains(err.Error(), remote.ThisRegistry) ||
			!strings.HasPrefix(err.Error(), "team/app in this registry") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
