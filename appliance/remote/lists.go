package remote

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/opencontainers/go-digest"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"skerry.dev/skerry/appliance/oci/manifest"
	"skerry.dev/skerry/appliance/plain"
)

const (
	// listPage is how many tags are requested at once. listPages limits the number of answers, and listBytesMax their
	// total size, so that an endless list does not take all memory.
	listPage     = 1000
	listPages    = 1000
	listBytesMax = 32 << 20
	// tagsMax and referrersMax limit the entries of a list, because an entry needs more memory than its text.
	tagsMax      = 1_000_000
	referrersMax = 10_000
)

// ErrNoReferrers is returned if a registry has no referrers API.
var ErrNoReferrers = errors.New("the registry has no referrers API")

// ErrUnlisted is returned if a registry has listed referrers before, and now denies the request.
var ErrUnlisted = errors.New("cannot list referrers")

// errNoList is returned for a list that is some other document.
var errNoList = errors.New("the response is not a list")

// Tags returns all tags of a repository, sorted. A list that may lack some comes with an error that is [Partial].
func (c *Client) Tags(ctx context.Context, r Repository) ([]string, error) {
	tags, err := c.tagListing(r).all(ctx, firstTags())
	if e, is := errors.AsType[*Error](err); is && Absent(err) && e.Status == http.StatusBadRequest {
		return c.tagListing(r).all(ctx, "") // the page size may be above the registry's limit
	}
	return tags, err
}

// TagPage is like [Client.Tags], but stops after a page that has a link, or as many tags as a page can have. more
// reports whether the repository may have other tags.
func (c *Client) TagPage(ctx context.Context, r Repository) (tags []string, more bool, err error) {
	l := c.tagListing(r)
	var first queryResult
	next, err := c.page(ctx, r, l.path+"?"+firstTags(), l.pageCollector(&first))
	if more = next != nil || first.count == listPage; more || err != nil {
		return l.names, more, err
	}
	if tags, err = l.complete(ctx, first); errors.Is(err, ErrTruncated) {
		return tags, true, nil
	}
	return tags, false, err
}

// firstTags returns the query for the first page of tags.
func firstTags() string { return "n=" + strconv.Itoa(listPage) }

func (c *Client) tagListing(r Repository) *lister {
	return &lister{client: c, from: r, path: "tags/list", decode: decodeTags}
}

// decodeTags returns the tags of a page. It fails if they and the earlier ones are too many.
func decodeTags(text []byte, earlier int) ([]string, error) {
	var page struct {
		Name string          `json:"name"`
		Tags json.RawMessage `json:"tags"`
	}
	switch err := json.Unmarshal(text, &page); {
	case err != nil:
		return nil, err
	case page.Tags == nil && page.Name == "":
		return nil, errNoList
	case page.Tags == nil:
		return nil, nil
	}
	n := bytes.Count(page.Tags, []byte(",")) + 1 // a tag has no comma
	if earlier+n > tagsMax {
		return nil, plain.Limitf("the list is over the limit of %d tags", tagsMax)
	}
	tags := make([]string, 0, n)
	err := json.Unmarshal(page.Tags, &tags)
	return tags, err
}

// Referrers returns the manifests whose subject is d. If the registry has no API for referrers, they come from a tag
// (OCI distribution specification 1.1, Referrers Tag Schema). A stale list comes with [ErrStale].
func (c *Client) Referrers(ctx context.Context, r Repository, d digest.Digest) ([]ocispec.Descriptor, error) {
	listed, err := c.ListReferrers(ctx, r, d)
	if !errors.Is(err, ErrNoReferrers) {
		return listed, err
	}
	named, err := c.Current(ctx, r, strings.Replace(d.String(), ":", "-", 1))
	if Absent(err) || named == d { // GitLab takes such a tag for the digest, and answers with the image itself
		return nil, nil
	}
	if named == "" {
		return nil, err
	}
	var all referrerList
	err = cmp.Or(c.list(ctx, r, "manifests/"+named.String(), all.add), err)
	// An image that was copied without its digest may have such a tag, too. Its platforms are not referrers.
	return slices.DeleteFunc(all, func(d ocispec.Descriptor) bool { return d.Platform != nil }), err
}

// ListReferrers is like [Client.Referrers], but returns [ErrNoReferrers] instead of reading the tag.
func (c *Client) ListReferrers(ctx context.Context, r Repository, d digest.Digest) ([]ocispec.Descriptor, error) {
	var all referrerList
	begun := false
	take := func(text []byte) error {
		if err := all.add(text); err != nil {
			return err
		}
		begun = true
		c.referring.Add(r.Name, true)
		return nil
	}
	path := "referrers/" + d.String()
	err := c.list(ctx, r, path, take)
	if !c.referring.Contains(r.Name) && internalError(err) { // one failure of the API must not hide it
		err = c.list(ctx, r, path, take)
	}
	var e *Error
	if begun || !errors.As(err, &e) {
		return all, err
	}
	hasAPI := c.referring.Contains(r.Name)
	switch {
	case hasAPI && Declined(e) && !Missing(e), Blocked(e):
		return nil, fmt.Errorf("%w: %w", ErrUnlisted, err)
	case !hasAPI && internalError(e):
		if _, err := c.Resolve(ctx, r, d.String()); Temporary(err) { // the whole registry fails
			return nil, err
		}
		return nil, ErrNoReferrers
	case Declined(e), !hasAPI && unknownRoute(e):
		return nil, ErrNoReferrers
	}
	return all, err
}

// internalError reports whether err is a 500, which some registries without the referrers API always return.
func internalError(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && !e.general && e.Status == http.StatusInternalServerError
}

// A referrerList collects the pages of a list of referrers.
type referrerList []ocispec.Descriptor

func (l *referrerList) add(text []byte) error {
	if !bytes.HasPrefix(bytes.TrimSpace(text), []byte("{")) {
		return errNoList
	}
	var index ocispec.Index
	if err := manifest.Decode(text, &index); err != nil {
		return err
	}
	if index.SchemaVersion == 0 && index.Manifests == nil {
		return errNoList
	}
	*l = append(*l, index.Manifests...)
	if len(*l) > referrersMax {
		return plain.Limitf("the list is over the limit of %d referrers", referrersMax)
	}
	return nil
}

// unknownRoute reports whether e may mean that the registry has no API for referrers. Some registries then send a web
// page, or redirect to another host. The failure of that host says nothing about the registry. A registry that
// is busy or unreachable itself may have the API.
func unknownRoute(e *Error) bool {
	if errors.Is(e, plain.ErrLimit) {
		return false
	}
	return errors.Is(e, errNoList) || e.By != "" || e.Status == http.StatusNotImplemented ||
		!e.general && e.Status == http.StatusUnauthorized
}

// list reads a list whose pages are JSON documents. It calls take with each page, and follows the links to the next
// ones. If a page was stale, it returns [ErrStale] after the last one.
func (c *Client) list(ctx context.Context, r Repository, what string, take func(text []byte) error) error {
	path, query, _ := strings.Cut(what, "?")
	var stale error
	asked := map[string]bool{}
	for page, size := 0, 0; page < listPages && size < listBytesMax; page++ {
		next, err := c.page(ctx, r, path+"?"+query, func(text []byte) error {
			size += len(text)
			return take(text)
		})
		switch {
		case page > 0 && Rejected(err):
			return truncatedBy(r, path, err)
		case errors.Is(err, ErrStale):
			stale = err
		case err != nil:
			return err
		}
		if next == nil {
			return stale
		}
		asked[query] = true
		if asked[next.RawQuery] {
			break
		}
		query = next.RawQuery // the path stays, so that the registry cannot direct the request elsewhere
	}
	return &Error{From: r.Name, Err: plain.Limitf("the list %s has no end", path)}
}

// page reads one page of a list, and calls take with it. next is nil if it is the last one. It is also valid together
// with [ErrStale].
func (c *Client) page(
	ctx context.Context, r Repository, what string, take func(text []byte) error,
) (next *url.URL, err error) {
	read := func(answer *http.Response) (err error) {
		next, err = readPage(r, what, answer, take)
		return err
	}

	// Under a limit on requests, a list that starts again would never reach its last page.
	startsLookup := strings.HasPrefix(what, "referrers/") && strings.HasSuffix(what, "?") // its caller asks all sources
	attempt := func() error {
		err = c.askDocument(ctx, r, http.MethodGet, strings.TrimSuffix(what, "?"), accepted(), read)
		limited := InJob(ctx) && Overloaded(err) && c.trafficOf(r.Name).advanced.within(lately)
		if !limited || startsLookup {
			return nil
		}
		return err
	}
	_ = new(Retry).Do(ctx, attempt) // err has the result
	return next, err
}

// readPage returns the results of [Client.page] for a response.
func readPage(
	r Repository, what string, answer *http.Response, take func(text []byte) error,
) (next *url.URL, err error) {
	text, err := readManifest(answer.Body)
	if err == nil {
		err = take(text)
	}
	if err != nil {
		path, _, _ := strings.Cut(what, "?")
		return nil, &Error{From: r.Name, By: redirected(answer.Request), Err: fmt.Errorf("read %s: %w", path, err)}
	}
	if link := nextPage(answer.Header); link != "" {
		if next, err = url.Parse(link); err != nil {
			return nil, &Error{From: r.Name, Err: errors.New("the link to the next page of a list is not a URL")}
		}
	}
	return next, staleError(r, answer.Header)
}

// nextPage returns the target of the link to the next page, or "" if there is none (RFC 8288). A registry, or a proxy
// in front of it, may send other links as well.
func nextPage(h http.Header) string {
	for _, line := range h.Values("Link") {
		for {
			_, link, is := strings.Cut(line, "<")
			target, rest, ends := strings.Cut(link, ">")
			if !is || !ends {
				break
			}
			line = rest
			text, _, _ := strings.Cut(rest, "<") // until the next link
			_, params, err := mime.ParseMediaType("link" + strings.TrimRight(text, ", \t"))
			if err == nil && slices.Contains(strings.Fields(strings.ToLower(params["rel"])), "next") {
				return target
			}
		}
	}
	return ""
}
