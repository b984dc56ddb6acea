package remote

import (
	"context"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"
)

// renewalMax is the longest period of a quota. Some servers send a Unix time in place of a number of seconds.
const renewalMax = 31 * 24 * time.Hour

// renewalOf returns when a registry accepts requests again after a 429. It returns the zero Time for other responses,
// and if the registry does not say. Without Retry-After, it takes the period of a spent quota, as Docker Hub sends it.
func renewalOf(answer *http.Response) time.Time {
	if answer.StatusCode != http.StatusTooManyRequests {
		return time.Time{}
	}
	text := answer.Header.Get("Retry-After")
	if period, spent := strings.CutPrefix(answer.Header.Get("Ratelimit-Remaining"), "0;w="); spent && text == "" {
		text = period
	}
	at, _ := http.ParseTime(text) // zero for a number
	if seconds, err := strconv.ParseInt(text, 10, 32); err == nil {
		at = time.Now().Add(time.Duration(seconds) * time.Second)
	}
	if left := time.Until(at); left <= 0 || left > renewalMax {
		return time.Time{}
	}
	return at
}

// recordQuota records whether a response shows a quota.
func (t *traffic) recordQuota(response *http.Response) {
	announced := response.Header["Ratelimit-Limit"] != nil || response.Header["Ratelimit-Remaining"] != nil
	if announced || response.StatusCode == http.StatusTooManyRequests {
		t.quota.set()
	}
}

// HasShownQuota reports whether the registry of a repository has sent 429, or the headers of a quota, within a day.
func (c *Client) HasShownQuota(repository string) bool {
	return c.trafficOf(repository).quota.within(24 * time.Hour)
}

// RateLimits returns the hosts whose last response to some kind of request was 429. Each has the time at which it
// accepts requests again, or the zero Time if it has not said so.
func (c *Client) RateLimits() map[string]time.Time {
	all := map[string]time.Time{}
	for _, state := range c.backoff.hosts.Values() {
		if state.last.Status != http.StatusTooManyRequests {
			continue
		}
		if host := Called(state.last.From); !state.last.Renewal.Before(all[host]) {
			all[host] = state.last.Renewal
		}
	}
	return all
}

// IsSkerry reports whether the registry of a repository is known to be a Skerry. It sends no request.
func (c *Client) IsSkerry(repository string) bool {
	at, err := parse(repository)
	if err != nil {
		return false
	}
	format, _ := c.formats.Get(at.RegistryStr())
	return format != "" || InThisRegistry(repository)
}

// ConfirmManifest checks that the repository would deliver a manifest that the caller already has, and returns its
// media type. It sends a HEAD, which registries do not count as a pull. It returns "" if only [Client.Manifest] can
// tell, and an error only if that is [Temporary]. The gate of a Skerry judges only GET, so a Skerry confirms nothing.
func (c *Client) ConfirmManifest(ctx context.Context, r Repository, d digest.Digest) (mediaType string, err error) {
	if c.IsSkerry(r.Name) {
		return "", nil
	}
	var head http.Header
	read := func(answer *http.Response) error {
		head = answer.Header
		return nil
	}
	err = c.askDocument(ctx, r, http.MethodHead, "manifests/"+d.String(), acceptedIn(ctx), read)
	switch {
	case Temporary(err):
		return "", err
	case head.Get("Docker-Content-Digest") != d.String():
		return "", nil
	case c.IsSkerry(r.Name), head.Get(HeadMayDeny) != "": // the HEAD may have been the first request
		return "", nil
	}
	return head.Get("Content-Type"), nil
}
