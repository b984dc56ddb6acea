package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"syscall"

	"skerry.dev/skerry/appliance/build"
	"skerry.dev/skerry/appliance/plain/human"
)

// OldestRelease is the oldest release that works with this program: as a command, as its registry, as another node,
// or as a site. It is the release of [meta.BaseLevel].
const OldestRelease = "1.11.0"

// VersionPath is where a registry of any release shows its version, without a login. The local socket of a release
// before [OldestRelease] lacks this path.
const VersionPath = "/version"

// IsTooOld reports whether a release is older than [OldestRelease]. It is false for "". It is also false if the own
// version of this program is that low, because its packager then numbers the builds differently.
func IsTooOld(release, own string) bool { return belowOldest(release) && !belowOldest(own) }

// TooOld reports whether the site has reported a release before [OldestRelease].
func (s SiteStatus) TooOld() bool { return IsTooOld(s.Version, build.Version()) }

// OldSitesWarning returns the warning of a withdrawal or a block about sites that are too old.
func OldSitesWarning(names []string) string {
	const namesMax = 20
	return "these sites run a release before " + OldestRelease + ", so they may keep the image: " +
		human.List(names, namesMax) + "; upgrade them, and check there with skerry ls"
}

func belowOldest(release string) bool {
	major, minor, known := parseRelease(release)
	oldestMajor, oldestMinor, _ := parseRelease(OldestRelease)
	if major != oldestMajor {
		return known && major < oldestMajor
	}
	return minor < oldestMinor
}

func parseRelease(release string) (major, minor int, known bool) {
	_, err := fmt.Sscanf(release, "%d.%d.", &major, &minor)
	return major, minor, err == nil
}

// ReleaseAt returns the release of the registry at the URL base, or "" if its response has none. It returns an error
// only if there is no response.
func ReleaseAt(ctx context.Context, transport http.RoundTripper, base string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, base+VersionPath, nil)
	if err != nil {
		return "", err
	}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()

	body, err := io.ReadAll(io.LimitReader(resp.Body, bodyMax))
	if err != nil {
		return "", err
	}
	var info struct{ GitVersion string }
	_ = json.Unmarshal(body, &info) // a proxy may respond with a page
	_, version, _ := strings.Cut(info.GitVersion, "+skerry-")
	return releaseNumber().FindString(version), nil
}

// RefuseOldRegistry makes all requests through c.HTTP fail if the registry is older than [OldestRelease], because such
// a registry would ignore parts of them. c.Version and c.HTTP.Transport must be set. It returns c.
func (c *Client) RefuseOldRegistry() *Client {
	c.HTTP = &http.Client{Transport: &versionTransport{unchecked: *c}}
	return c
}

// An oldRegistryError is the error of a request that was not sent, because the registry is too old.
type oldRegistryError struct{ registry, command string }

func (e oldRegistryError) Error() string {
	return fmt.Sprintf("the registry (version %s) is too old for this command (version %s); "+
		"upgrade the registry to %s or later, or use the skerry program of its version",
		e.registry, e.command, OldestRelease)
}

// A versionTransport asks for the release of the registry before its first request.
type versionTransport struct {
	unchecked Client

	mu      sync.Mutex // held while the registry is asked; guards the fields below
	asked   bool
	release string // "" if the registry does not show it
}

// RoundTrip implements [http.RoundTripper].
func (t *versionTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := t.check(r.Context()); err != nil {
		if r.Body != nil {
			_ = r.Body.Close() // nothing was read
		}
		return nil, err
	}
	return t.unchecked.HTTP.Transport.RoundTrip(r)
}

// check accepts a registry that responds without its release. Such a node may be fenced, and need a repair by command.
func (t *versionTransport) check(ctx context.Context) (err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := &t.unchecked
	if !t.asked {
		t.release, err = ReleaseAt(ctx, c.HTTP.Transport, c.Base)
		hungUp := errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) // some proxies hide a path like this
		if err != nil && !hungUp {
			return err
		}
		if t.release == "" && c.Base == Socket {
			t.release = c.releaseInStatus(ctx)
		}
		t.asked = true
	}

	if IsTooOld(t.release, c.Version) {
		return oldRegistryError{t.release, releaseNumber().FindString(c.Version)}
	}
	return nil
}
