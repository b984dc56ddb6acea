package kube

import (
	"net/http"

	"k8s.io/client-go/rest"
)

// pluginCalls is how many calls may wait for a plugin concurrently.
const pluginCalls = 100

// httpClient returns the HTTP client for the API server. A kubeconfig may name a plugin that returns credentials.
// client-go waits for the plugin without a limit, but with this client, calls end with their contexts.
func httpClient(server *rest.Config) (*http.Client, error) {
	c, err := rest.HTTPClientFor(server)
	if err != nil || server.ExecProvider == nil {
		return c, err
	}
	own := *c // a copy, because client-go may share the client
	own.Transport = cancelableTransport{c.Transport, make(chan struct{}, pluginCalls)}
	return &own, nil
}

// cancelableTransport is a transport whose calls end with their contexts.
type cancelableTransport struct {
	http.RoundTripper
	room chan struct{} // has one element for each running call
}

// A roundTripResult is the result of a call.
type roundTripResult struct {
	resp *http.Response
	err  error
}

// RoundTrip implements [http.RoundTripper].
func (t cancelableTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	ctx := r.Context()
	select {
	case t.room <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	ended := make(chan roundTripResult)
	go func() { // ends when the plugin has answered
		defer func() { <-t.room }()
		resp, err := t.RoundTripper.RoundTrip(r)
		select {
		case ended <- roundTripResult{resp, err}:
		case <-ctx.Done():
			if resp != nil {
				_ = resp.Body.Close()
			}
		}
	}()
	select {
	case o := <-ended:
		return o.resp, o.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}
