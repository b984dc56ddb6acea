package registry

import (
	"errors"
	"net/http"
	"net/url"
	"strconv"

	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/tls"
)

// getTags lists tags in bytewise order, which is one of the two orders that the specification allows. Without the
// parameter n, a page has pageMax tags. If there are more, the header Link has the next page.
func (h *frontHandler) getTags(w http.ResponseWriter, r *http.Request, t target) error {
	if _, err := h.allow(w, r, Access{t.repo, Pull}); err != nil {
		return err
	}
	p, err := parsePage(r.URL, pageMax)
	if err != nil {
		return err
	}
	if err := h.confirm(w, r); err != nil {
		return err
	}
	tags, more, err := h.tags(w, r, t.repo, p.last, max(p.n, 1)) // n=0 must also check that the repository exists
	if errors.Is(err, meta.ErrRepositoryUnknown) && h.hasEmptyStream(w, r, t.repo) {
		err = nil
	}
	if err != nil {
		return err
	}
	if p.n == 0 {
		tags, more = nil, false
	}
	// Names and tags are valid, so none of their characters needs escaping.
	body := make([]byte, 0, 64+len(tags)*24)
	body = append(body, `{"name":"`...)
	body = append(body, t.repo...)
	body = append(body, `","tags":[`...)
	body = appendStrings(body, tags)
	body = append(body, "]}\n"...)
	if more {
		w.Header()["Link"] = []string{nextLink(r.URL.Path, p.n, string(tags[len(tags)-1]))}
	}
	return sendJSON(w, r, valueJSON, body)
}

// A pageRange is the requested part of a list.
type pageRange struct {
	n    int    // at most pageMax
	last string // the entry before the page
}

// parsePage parses the parameters n and last. It reduces an n above pageMax instead of refusing it, because the header
// Link leads to the rest.
func parsePage(u *url.URL, n int) (pageRange, error) {
	p := pageRange{n: n}
	if u.RawQuery == "" {
		return p, nil
	}
	q := u.Query()
	p.last = q.Get("last")
	if s := q.Get("n"); s != "" {
		asked, err := strconv.ParseUint(s, 10, 63)
		if err != nil {
			return p, &httpError{
				status: http.StatusBadRequest, code: codeUnsupported, message: "n must be a number, 0 or more",
				detail: map[string]string{"n": s},
			}
		}
		p.n = int(min(asked, pageMax))
	}
	return p, nil
}

// nextLink returns the header Link (RFC 8288) with the page after last.
func nextLink(path string, n int, last string) string {
	return "<" + path + "?last=" + url.QueryEscape(last) + "&n=" + strconv.Itoa(n) + `>; rel="next"`
}

// appendStrings appends the elements of a JSON list. They must not need escaping.
func appendStrings[S ~string](b []byte, list []S) []byte {
	for i, s := range list {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(b, '"')
		b = append(b, s...)
		b = append(b, '"')
	}
	return b
}

// sendJSON answers with a JSON body.
func sendJSON(w http.ResponseWriter, r *http.Request, contentType []string, body []byte) error {
	head := w.Header()
	head["Content-Type"] = contentType
	head["Content-Length"] = []string{strconv.Itoa(len(body))}
	if r.Method != http.MethodHead {
		tls.Send(w, r, body)
	}
	return nil
}
