package imageset

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/google/uuid"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/oci/naming"
	"skerry.dev/skerry/appliance/oci/payload"
	"skerry.dev/skerry/appliance/openshift/release"
	"skerry.dev/skerry/appliance/remote"
)

const (
	// graphBytesMax limits the answer of an update service for one channel.
	graphBytesMax = 8 << 20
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
	// Insecure has the hosts to which a service with TLS may send the client for plain HTTP.
	Insecure []string
	From     bundle.Registries // an update service that is a Skerry is added to From.Mirrors, which must not be nil then
	// Patience is how long a request to a service is repeated after temporary failures. 0 means that it is not repeated.
	Patience time.Duration
	// Selected, if not nil, is called for each channel and architecture, before any component is read.
	Selected func(Selection)
}

// A fetcher fetches all that one file needs from the sources in Updates.
type fetcher struct {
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
func (ft *fetcher) graph(
	ctx context.Context, channel, architecture string, wanted []release.Channel,
) (*release.Graph, error) {
	const remedy = "name an update service with --graph URL, " +
		"or use one channel and give minVersion and maxVersion the same value"
	ft.asked = true
	if ft.URL != "" && !isURL(ft.URL) {
		return ft.computedGraph(ctx, release.Query{Channel: channel, Architecture: architecture}, wanted)
	}
	at, err := parseService(ft.URL)
	if err != nil {
		return nil, fmt.Errorf("update service: %w: %s", err, remedy)
	}
	query := at.Query()
	query.Set("channel", channel)
	query.Set("arch", architecture)
	query.Set("id", uuid.NewString())
	at.RawQuery = query.Encode()
	text, header, err := ft.get(ctx, request{at: at, accept: "application/json", limit: graphBytesMax})
	if err != nil {
		return nil, fmt.Errorf("update service %s: %w; try again, %s", redactURL(at), err, remedy)
	}
	if header.Get(headerSkerry) != "" {
		ft.skerry = at
		ft.From.Mirrors.Add(bundle.Mirror{Location: at.Host})
		ft.From.Mirrors.Add(bundle.Mirror{Location: remote.ThisRegistry, DigestsOnly: true}) // its nodes need no login
	}
	g, err := release.ParseGraph(text)
	if err != nil {
		return nil, fmt.Errorf("update service %s: its response is not an update graph: %w; %s", redactURL(at), err, remedy)
	}
	return g, nil
}

// mirrorComponents adds mirrors for the components of a release that the update service names by its own host. Another
// tool has pushed such a release, and has put the components beside it.
func (ft *fetcher) mirrorComponents(image string, components []string) {
	repository, _, _, _ := remote.Cut(image) // a wrong name fails when it is read
	host, home, _ := strings.Cut(repository, "/")
	if ft.skerry == nil || !naming.SameHost(host, ft.skerry.Host) {
		return
	}
	for _, component := range components {
		source, _, _ := strings.Cut(component, "@")
		for _, registry := range []string{host, remote.ThisRegistry} {
			for _, place := range payload.Places(source, home) {
				ft.From.Mirrors.Add(bundle.Mirror{Source: source, Location: registry + "/" + place, DigestsOnly: true})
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
	return &url.URL{Scheme: at.Scheme, Host: at.Host, Path: at.Path, RawPath: at.RawPath}
}
