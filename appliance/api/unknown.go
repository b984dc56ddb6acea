package api

import (
	"cmp"
	"context"
	"net/http"
	"strconv"
	"strings"
)

// Unmeasured is shown in place of a value that could not be measured (I15).
const Unmeasured = "unknown"

// Incomplete returns a [Failure] with the cause if the status is partial, and otherwise nil. In a partial status, an
// empty field does not mean "none".
func (s Status) Incomplete() error {
	if !s.Partial {
		return nil
	}
	return &Failure{
		Code:    http.StatusServiceUnavailable,
		Message: "the state of node " + s.Node + " is unknown: " + cmp.Or(strings.Join(s.Unknown, "; "), s.WriteError),
	}
}

// FullStatus is like [Client.Status], but also returns the error of [Status.Incomplete].
func (c *Client) FullStatus(ctx context.Context) (Status, error) {
	s, err := c.Status(ctx)
	return s, cmp.Or(err, s.Incomplete())
}

// KnowsFree reports whether Free is a current measurement.
func (m Member) KnowsFree() bool { return !m.Away() && !m.FreeUnknown && m.Capacity > 0 }

// Unreported reports whether the site and its centre have had no contact. Its ready images are then unknown.
func (s SiteStatus) Unreported() bool { return s.Seen.IsZero() && s.Ready == 0 }

// ReadyText formats a number of ready images of this site, for example "2/3", or "?/3" before its first report.
func (s SiteStatus) ReadyText(ready, images int) string {
	if s.Unreported() {
		return "?/" + strconv.Itoa(images)
	}
	return strconv.Itoa(ready) + "/" + strconv.Itoa(images)
}

// Unknown reports whether errors have kept all images of the upstream out of the plan.
func (u UpstreamPlan) Unknown() bool { return u.Images == 0 && len(u.Errors) > 0 }

// Total qualifies the text of one of the plan's sums, if errors have kept images out of the plan.
func (p MirrorPlan) Total(text string) string {
	for _, u := range p.Upstreams {
		switch {
		case len(u.Errors) == 0 || text == Unmeasured:
		case p.Images == 0:
			return Unmeasured
		default:
			return "at least " + text
		}
	}
	return text
}
