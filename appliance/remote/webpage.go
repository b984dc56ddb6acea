package remote

import (
	"context"
	"net/http"
	"slices"

	"skerry.dev/skerry/appliance/oci/naming"
)

// typosMax is how many forbidden repositories count as typos, while a registry has not served any manifest.
const typosMax = 2

// explainWebPage finds out whether a web page with 403 is from a firewall. The proxy of a registry may send the same
// for a mistyped name, but it still serves other names. In that case, explainWebPage makes e an error of the registry.
// It returns true if the cause remains unclear.
func (c *Client) explainWebPage(ctx context.Context, q request, login Login, e *Error) (unclear bool) {
	if !e.intercepted || e.Status != http.StatusForbidden || q.isDownload() {
		return false
	}
	switch last := c.statuses.of(q.at.RegistryStr()); {
	case e.general:
		e.intercepted = c.logInOnly(ctx, q, login) != nil
	case !q.isEssential():
	case last.served.what == "":
		return e.By == "" && !c.admitted.Contains(q.at.Name()) && c.statuses.countForbidden(q) <= typosMax
	case e.By == "" || e.By == last.servedBy:
		last.served.method = q.method
		e.intercepted = !c.reachesRegistry(ctx, last.served, login)
	}
	if !e.intercepted {
		e.Err = nil
	}
	return false
}

// reachesRegistry reports whether a registry responds to q, with any lasting status.
func (c *Client) reachesRegistry(ctx context.Context, q request, login Login) bool {
	if _, err := c.find(q.of); err != nil {
		return false
	}
	response, e := c.askAs(ctx, q, login)
	if e != nil {
		return Rejected(e) && !e.intercepted
	}
	defer response.Body.Close()
	return !isWebPage(response.Header)
}

// countForbidden records the repository of q as forbidden, and returns the number of such repositories.
func (s *hostStatuses) countForbidden(q request) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	host := naming.Host(q.at.RegistryStr())
	c, _ := s.hosts.Get(host)
	if len(c.forbidden) <= typosMax && !slices.Contains(c.forbidden, q.at.Name()) {
		c.forbidden = append(c.forbidden, q.at.Name())
		s.hosts.Add(host, c)
	}
	return len(c.forbidden)
}
