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
	pageSize         = 100 // the largest that Harbor accepts
	requestTimeout   = time.Minute
	responseBytesMax = 32 << 20
	entriesMax       = 1_000_000 // of one list
)

var (
	errBadRequest   = errors.New("400 Bad Request")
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
	case http.StatusBadRequest:
		return errBadRequest
	case http.StatusInternalServerError:
		return errInternal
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

// list reads all pages. If entries may be missing, it keeps the others, and returns a [*countError].
func list[T any](ctx context.Context, c Client, path, filter string, into *[]T) error {
	query := url.Values{"page_size": {strconv.Itoa(pageSize)}}
	if filter != "" {
		query.Set("q", filter)
	}
	seen := map[entryKey]bool{}
	total := 0
	for pages := 1; query != nil; pages++ {
		p, err := c.readPage(ctx, path+"?"+query.Encode())
		if err != nil {
			return err
		}
		if pages == 1 {
			total = p.total
		}
		if err := decodeEntries(p, seen, into); err != nil {
			return fmt.Errorf("the list %s: %w", path, err)
		}
		if p.total != total || len(seen) != len(*into) || len(seen) > entriesMax {
			return fmt.Errorf("the list %s has changed while it was read; try again", path)
		}
		if len(p.entries) == 0 && pages*pageSize >= total { // Harbor can filter out an entire page
			break
		}
		query = p.next
	}
	return checkCount(path, len(seen), total)
}

// decodeEntries appends the entries of a page to into, and adds their keys to seen.
func decodeEntries[T any](p page, seen map[entryKey]bool, into *[]T) error {
	for _, text := range p.entries {
		var key entryKey
		var entry T
		if json.Unmarshal(text, &key) != nil || json.Unmarshal(text, &entry) != nil {
			return errFormat
		}
		seen[key] = true
		*into = append(*into, entry)
	}
	return nil
}

// checkCount returns a [*countError] if a list may lack entries. Harbor computes its links from the total. So if the
// total is too low, a full last page may hide further pages.
func checkCount(path string, sent, total int) error {
	mayHidePages := sent > total && sent%pageSize == 0
	if sent < total || mayHidePages {
		return &countError{path, sent, total}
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
