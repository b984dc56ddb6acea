package bundle

import (
	"errors"
	"net/http"
	"path"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/remote"
)

// OrCached sends requests to this registry. If the registry cannot reach the upstream for a manifest or for
// referrers, OrCached repeats the request for the cache only, and marks attachments as stale. So a bundle of cached
// images does not wait for the upstream. A request for a blob that is not in the cache still waits.
type OrCached struct{ http.RoundTripper }

var errAway = errors.New("it is not in this registry, and its upstream is unreachable")

// RoundTrip implements [http.RoundTripper].
func (t OrCached) RoundTrip(r *http.Request) (*http.Response, error) {
	first, err := t.RoundTripper.RoundTrip(r)
	directory, name := path.Split(r.URL.Path)
	kind := path.Base(directory)
	if err != nil || first.StatusCode != http.StatusServiceUnavailable || kind != "manifests" && kind != "referrers" ||
		!problem.CauseUpstreamAway.In(first.Header.Get("Warning")) { // the 503 has another cause
		return first, err
	}
	again := r.Clone(r.Context())
	again.Header.Set("Cache-Control", "only-if-cached")
	cached, err := t.RoundTripper.RoundTrip(again)
	if err != nil {
		return first, nil //nolint:nilerr // the first answer says more
	}
	_ = first.Body.Close() // the second answer replaces the first
	if cached.StatusCode == http.StatusNotFound && !isAttached(name) {
		_ = cached.Body.Close() // errAway replaces the answer
		return nil, remote.Lasting{Err: errAway}
	}
	if kind == "referrers" || isAttached(name) {
		cached.Header.Set("Warning", `110 - "Response is Stale"`)
	}
	cached.Request = r
	return cached, nil
}
