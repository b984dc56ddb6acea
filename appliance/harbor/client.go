package harbor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/lazy"
	"skerry.dev/skerry/appliance/plain"
)

const (
	apiPath          = "/api/v2.0/"
	pageSize         = "100" // the largest that Harbor accepts
	requestTimeout   = time.Minute
	responseBytesMax = 32 << 20
	entriesMax       = 1_000_000 // of one list
)

var (
	errNotFound     = errors.New("404 Not Found")
	errUnauthorized = errors.New("401 Unauthorized")
	errForbidden    = errors.New("access is denied")
	errFormat       = errors.New("the response is not from the API of Harbor 2")

	nextLink = lazy.Regexp(`<[^>?]*\?([^>]*)>;\s*rel="next"`)
)

// A Client reads Harbor's API. It follows no redirects, so the password reaches only Host.
type Client struct {
	Transport          http.RoundTripper
	Scheme, Host       string
	Username, Password string
	// Progress, if not nil, is called after each project, and never concurrently.
	Progress func(done, total int)
}

// get decodes one response. Its errors do not quote the body, which can have secrets.
func (c Client) get(ctx context.Context, path string, into any) (_ http.Header, err error) {
	address := c.Scheme + "://" + c.Host + apiPath + path
	defer func() {
		if err != nil {
			err = fmt.Errorf("GET %s: %w", address, err)
		}
	}()
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Accept", "application/json")
	if c.Password != "" {
		request.SetBasicAuth(c.Username, c.Password)
	}
	response, err := c.Transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	if err := statusError(response); err != nil {
		return nil, err
	}
	body, err := plain.ReadAll(response.Body, "the response", responseBytesMax)
	if err != nil {
		return nil, err
	}
	if json.Unmarshal(body, into) != nil {
		return nil, errFormat
	}
	return response.Header, nil
}

func statusError(r *http.Response) error {
	switch r.StatusCode {
	case http.StatusOK:
		return nil
	case http.StatusNotFound:
		return errNotFound
	case http.StatusUnauthorized:
		return errUnauthorized
	case http.StatusForbidden, http.StatusPreconditionFailed: // a robot gets 412 for users/current
		return errForbidden
	}
	if to, err := r.Location(); err == nil {
		return fmt.Errorf("the server redirects to %s://%s; give Harbor's own address", to.Scheme, to.Host)
	}
	return fmt.Errorf("%d %s; check Harbor, and try again", r.StatusCode, http.StatusText(r.StatusCode))
}

// list reads all pages. It fails unless the distinct entries add up to the total that each page announces.
func list[T any](ctx context.Context, c Client, path, filter string, into *[]T) error {
	query := url.Values{"page_size": {pageSize}}
	if filter != "" {
		query.Set("q", filter)
	}
	seen := map[entryKey]bool{}
	total := 0
	for query != nil {
		p, err := c.readPage(ctx, path+"?"+query.Encode())
		if err != nil {
			return err
		}
		if len(seen) == 0 {
			total = p.total
		}
		for _, text := range p.entries {
			var key entryKey
			var entry T
			if json.Unmarshal(text, &key) != nil || json.Unmarshal(text, &entry) != nil {
				return fmt.Errorf("the list %s: %w", path, errFormat)
			}
			seen[key] = true
			*into = append(*into, entry)
		}
		if p.total != total || len(seen) != len(*into) || len(seen) > total {
			return fmt.Errorf("the list %s has changed while it was read; try again", path)
		}
		if len(p.entries) == 0 {
			break
		}
		query = p.next
	}
	if len(seen) < total {
		return fmt.Errorf("the list %s is incomplete: Harbor has sent %d of %d entries; try again", path, len(seen), total)
	}
	return nil
}

// An entryKey identifies an entry in any of Harbor's lists.
type entryKey struct {
	ID             int64
	Name, Username string
}

type page struct {
	entries []json.RawMessage
	total   int
	next    url.Values // the query of the next page, or nil; the host and the path of a link are ignored
}

func (c Client) readPage(ctx context.Context, path string) (p page, err error) {
	header, err := c.get(ctx, path, &p.entries)
	if err != nil {
		return p, err
	}
	if p.total, err = strconv.Atoi(header.Get("X-Total-Count")); err != nil || p.total > entriesMax {
		return p, fmt.Errorf("the list %s may be incomplete: it has no valid header X-Total-Count; "+
			"check the proxies in front of Harbor", path)
	}
	if link := nextLink().FindStringSubmatch(strings.Join(header.Values("Link"), ",")); link != nil {
		p.next, err = url.ParseQuery(link[1])
	}
	return p, err
}
