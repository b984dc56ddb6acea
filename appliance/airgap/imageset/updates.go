package imageset

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/google/uuid"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/oci/payload"
	"skerry.dev/skerry/appliance/openshift/release"
	"skerry.dev/skerry/appliance/plain"
	"skerry.dev/skerry/appliance/remote"
)

const (
	// graphBytesMax limits the answer of an update service for one channel.
	graphBytesMax = 8 << 20
	// requestTimeout limits one whole request to a service.
	requestTimeout = 5 * time.Minute
	// headerSkerry marks the graphs of a Skerry.
	headerSkerry = "Skerry-Update-Service"
)

// Updates names the sources of the graph and of the signatures of OpenShift releases. With the zero value, a file may
// name only exact versions.
type Updates struct {
	// URL is that of an update service, or the name of a file, a directory or an image with graph data.
	URL    string
	Chosen bool // the user has named URL
	// Signatures is the URL of the store of GPG signatures that the user has named, or "". VendorSignatures is the store
	// for the releases in the vendor's own repositories.
	Signatures, VendorSignatures string
	// Key has the public GPG keys that must have signed the releases. If it is "", each release is checked with its own.
	Key string

	HTTP *http.Client
	From bundle.Registries // an update service that is a Skerry is added to From.Mirrors, which must not be nil then
	// Patience is how long a request to a service is repeated after temporary failures. 0 means that it is not repeated.
	Patience time.Duration
	// Selected, if not nil, is called for each channel and architecture, before any component is read.
	Selected func(Selection)
}

// A supplier fetches all that one file needs from the sources in Updates.
type supplier struct {
	Updates
	set     *Set
	files   Files
	summary Releases

	asked   bool          // a graph was needed
	skerry  *url.URL      // the update service, if it is a Skerry
	data    *release.Data // nil until they are needed
	archive []byte        // of data
	nodes   map[string]*release.Node

	storeErr   error    // why the store of signatures is not asked again
	good, seen []string // the keys that have signed a release, and all keys
}

// graph returns the graph of a channel. wanted has all channels of the file.
func (u *supplier) graph(
	ctx context.Context, channel, architecture string, wanted []release.Channel,
) (*release.Graph, error) {
	const remedy = "name an update service with --graph URL, " +
		"or use one channel and give minVersion and maxVersion the same value"
	u.asked = true
	if u.URL != "" && !isURL(u.URL) {
		return u.computedGraph(ctx, release.Query{Channel: channel, Architecture: architecture}, wanted)
	}
	at, err := parseService(u.URL)
	if err != nil {
		return nil, fmt.Errorf("update service: %w: %s", err, remedy)
	}
	query := at.Query()
	query.Set("channel", channel)
	query.Set("arch", architecture)
	query.Set("id", uuid.NewString())
	at.RawQuery = query.Encode()
	text, header, err := u.get(ctx, at, "application/json", graphBytesMax)
	if err != nil {
		return nil, fmt.Errorf("update service %s: %w; try again, %s", redactURL(at), err, remedy)
	}
	if header.Get(headerSkerry) != "" {
		u.skerry = at
		u.From.Mirrors.Add(bundle.Mirror{Location: at.Host})
		u.From.Mirrors.Add(bundle.Mirror{Location: u.From.Here, DigestsOnly: true}) // on its nodes, no login is needed
	}
	g, err := release.ParseGraph(text)
	if err != nil {
		return nil, fmt.Errorf("update service %s: its response is not an update graph: %w; %s", redactURL(at), err, remedy)
	}
	return g, nil
}

// mirrorComponents adds mirrors for the components of a release that the update service names by its own host. Another
// tool has pushed such a release, and has put the components beside it.
func (u *supplier) mirrorComponents(image string, components []string) {
	repository, _, _, _ := remote.Cut(image) // a wrong name fails when it is read
	host, home, _ := strings.Cut(repository, "/")
	if u.skerry == nil || !naming.SameHost(host, u.skerry.Host) {
		return
	}
	for _, component := range components {
		source, _, _ := strings.Cut(component, "@")
		for _, registry := range []string{host, u.From.Here} {
			for _, place := range payload.Places(source, home) {
				u.From.Mirrors.Add(bundle.Mirror{Source: source, Location: registry + "/" + place, DigestsOnly: true})
			}
		}
	}
}

func parseService(text string) (*url.URL, error) {
	at, err := url.Parse(text)
	if err != nil || at.Host == "" || at.Scheme != "https" && at.Scheme != "http" {
		return nil, errors.New("its address does not have the form https://HOST/PATH")
	}
	return at, nil
}

// redactURL returns an address without the parts that may have credentials.
func redactURL(at *url.URL) *url.URL {
	return &url.URL{Scheme: at.Scheme, Host: at.Host, Path: at.Path}
}

// A statusError is an answer of a service with another status than 200.
type statusError struct {
	status int
	text   string
}

// Error implements error.
func (e *statusError) Error() string {
	return fmt.Sprintf("it returned %d %s: %.200q", e.status, http.StatusText(e.status), e.text)
}

// get returns the answer of a service. It repeats the request after temporary failures.
func (u *supplier) get(ctx context.Context, at *url.URL, accept string, limit int) ([]byte, http.Header, error) {
	var retry remote.Retry
	for {
		text, header, err := u.getOnce(ctx, at, accept, limit)
		seconds, _ := strconv.ParseUint(header.Get("Retry-After"), 10, 16) // 0 if there is no number
		why := &remote.Error{RetryAfter: time.Duration(seconds) * time.Second}
		most := u.Patience
		if answer := new(statusError); errors.As(err, &answer) {
			why.Status = answer.status
		} else if broken(err) { // the host may be wrong, so the user soon gets the error
			why.Status = http.StatusBadGateway
			most = min(most, remote.ShortFailure)
		}
		if u.From.Waits != nil {
			retry.Waits = func(_ error, pause time.Duration) { u.From.Waits(fmt.Errorf("%s: %w", redactURL(at), err), pause) }
		}
		if !retry.Again(ctx, why, most) {
			return text, header, cmp.Or(ctx.Err(), err)
		}
	}
}

// broken reports whether a connection has failed in a way in which the next one may not.
func broken(err error) bool {
	var late net.Error
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET) ||
		errors.Is(err, syscall.ECONNREFUSED) || errors.As(err, &late) && late.Timeout()
}

func (u *supplier) getOnce(ctx context.Context, at *url.URL, accept string, limit int) ([]byte, http.Header, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, at.String(), nil)
	if err != nil {
		return nil, nil, err
	}
	r.Header.Set("Accept", accept)
	answer, err := u.HTTP.Do(r)
	if err != nil {
		return nil, nil, errors.Unwrap(err) // the outer error repeats the URL
	}
	defer answer.Body.Close()
	text, err := plain.ReadAll(answer.Body, "its answer", limit)
	if answer.StatusCode != http.StatusOK {
		password, _ := at.User.Password()
		return nil, answer.Header, &statusError{answer.StatusCode, remote.Hide(string(text), password)}
	}
	return text, answer.Header, err
}
