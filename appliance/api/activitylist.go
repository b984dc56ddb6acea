package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/meta"
)

// An ActivityOperator lists activities.
type ActivityOperator interface {
	// Activities returns the activities that match q, and that the sender of r may see.
	Activities(r *http.Request, q ActivityQuery) (ActivityPage, error)
}

// An ActivityQuery selects activities. The zero value selects all.
type ActivityQuery struct {
	Search   string // a part of the actor's or the target's name, in any letter case, or an [ImageSearch]
	Kind     string // push, delete, denied or admin
	From, To string // the first and the last day in UTC, such as 2026-12-31
	Limit    int    // the size of a page; 0 means no limit
	Continue string // the field Continue of the previous page
}

// An ActivityPage is a part of the list of activities, the newest first.
type ActivityPage struct {
	Items    []NamedActivity `json:"items"`              // the activities, the newest first
	Continue string          `json:"continue,omitempty"` // selects the next page; absent on the last one
	// Incomplete is a sentence about a failure that may keep recent activities out of the list.
	Incomplete string `json:"incomplete,omitempty"`
	// Notes are sentences about the activities that the list lacks even without a failure.
	Notes []string `json:"notes,omitempty"`
}

// Check returns an [ErrInvalid] if a field has an invalid value.
func (q ActivityQuery) Check() error {
	if !slices.Contains([]string{"", "push", "delete", "denied", "refused", "admin"}, q.Kind) {
		return fmt.Errorf("%w: kind %.40q: expected push, delete, denied or admin", ErrInvalid, q.Kind)
	}
	for _, day := range []string{q.From, q.To} {
		if _, err := time.Parse(time.DateOnly, day); day != "" && err != nil {
			return fmt.Errorf("%w: date %.40q: expected YYYY-MM-DD, for example 2026-12-31", ErrInvalid, day)
		}
	}
	if q.To != "" && q.From > q.To {
		return fmt.Errorf("%w: the first day %s is after the last day %s; swap them", ErrInvalid, q.From, q.To)
	}
	if q.Limit < 0 {
		return fmt.Errorf("%w: limit %d: expected a positive number, or 0 for all", ErrInvalid, q.Limit)
	}
	if _, err := time.Parse(time.RFC3339Nano, q.Continue); q.Continue != "" && err != nil {
		return fmt.Errorf("%w: %.40q is not a position in the list; start at the first page", ErrInvalid, q.Continue)
	}
	return nil
}

// Covers reports whether t is within the days of the query, and older than the previous page.
func (q ActivityQuery) Covers(t time.Time) bool {
	day := t.UTC().Format(time.DateOnly)
	afterLastDay := q.To != "" && day > q.To
	if day < q.From || afterLastDay {
		return false
	}
	previous, _ := time.Parse(time.RFC3339Nano, q.Continue) // Check reports the error
	return q.Continue == "" || t.Before(previous)
}

// Matches reports whether the query selects an activity.
func (q ActivityQuery) Matches(a NamedActivity) bool {
	names := strings.ToLower(a.Who + " " + a.Target + " " + a.ShortTarget())
	if a.Edit != nil {
		names += " " + strings.ToLower(a.Edit.Object)
	}
	found := strings.Contains(names, strings.ToLower(q.Search))
	if !found && a.Repository != "" {
		d := cmp.Or(a.Digest, digest.Digest(a.Reference))
		found = ParseImageSearch(q.Search).Matches(a.Repository, d, meta.Tag(a.Reference))
	}
	return found && q.Covers(a.Time) && a.isOfKind(q.Kind)
}

const activitiesPath = Prefix + "/activities"

func (h *handler) activitiesRoute() route {
	return h.forUsers("GET "+activitiesPath, "List recent activities", answer(h.activities),
		parameter{"search", "a part of the name of a user, an image or an object"},
		parameter{"kind", "push, delete, denied or admin"},
		parameter{"from", "the first day in UTC, such as 2026-12-31"},
		parameter{"to", "the last day in UTC"},
		parameter{"limit", "the size of a page, which only activities with equal times exceed; 0 means no limit"},
		parameter{"continue", "the field continue of the previous page"})
}

func (h *handler) activities(r *http.Request, _ string, _ noBody) (page ActivityPage, err error) {
	v := r.URL.Query()
	q := ActivityQuery{
		Search: v.Get("search"), Kind: v.Get("kind"), From: v.Get("from"), To: v.Get("to"), Continue: v.Get("continue"),
	}
	if limit := v.Get("limit"); limit != "" {
		if q.Limit, err = strconv.Atoi(limit); err != nil {
			return page, fmt.Errorf("%w: limit %.40q: expected a number", ErrInvalid, limit)
		}
	}
	return h.Operator.Activities(r, q)
}

// Activities is [ActivityOperator.Activities].
func (c *Client) Activities(ctx context.Context, q ActivityQuery) (ActivityPage, error) {
	v := url.Values{
		"search": {q.Search}, "kind": {q.Kind}, "from": {q.From}, "to": {q.To},
		"limit": {strconv.Itoa(q.Limit)}, "continue": {q.Continue},
	}
	return fetch[ActivityPage](ctx, c, http.MethodGet, activitiesPath+"?"+v.Encode(), nil)
}
