package console

import (
	"fmt"
	"net/url"
	"strings"
	"time"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/kube/resource"
)

// historyRows limits the changes on the page of an object.
const historyRows = 20

// An objectHistory lists the last changes of an object, the newest first.
type objectHistory struct {
	Object   string
	Changes  []api.NamedActivity
	Warnings []string
	Earlier  func(api.NamedActivity) string // is [pageRequest.earlierForm]
}

// historyOf returns the history of an object. A failure is only a warning, so that the form still works.
func (pr *pageRequest) historyOf(object string) *objectHistory {
	page, err := pr.Activities(pr.r, api.ActivityQuery{Search: object})
	changes := page.ChangesOf(object)
	h := &objectHistory{Object: object, Changes: changes[:min(len(changes), historyRows)], Earlier: pr.earlierForm}
	if err != nil {
		page.Incomplete = "The history cannot be read now."
	}
	if page.Incomplete != "" {
		h.Warnings = []string{page.Incomplete}
	}
	return h
}

// earlierForm returns the URL of the form with the document from before a change, or "" if the reader has none.
func (pr *pageRequest) earlierForm(a api.NamedActivity) string {
	if !a.Restorable() {
		return ""
	}
	short, name, _ := strings.Cut(a.Edit.Object, "/")
	team, _ := retentionKind().resource().Place(name)
	kinds := []objectKind{upstreamKind(), quotaKind(), webhookKind(), retentionKindOf(team), siteKind(), rolloutKind()}
	for _, k := range kinds {
		if k.resource().Short == short && pr.manages(k.team) {
			return k.root() + "change?" + url.Values{"name": {name}, "before": {a.Time.Format(time.RFC3339Nano)}}.Encode()
		}
	}
	return ""
}

// earlierDocument returns the document of an object before a time, and describes the change that has replaced it.
func (pr *pageRequest) earlierDocument(k resource.Kind, name, before string) (doc []byte, change string, err error) {
	t, err := time.Parse(time.RFC3339Nano, before)
	if err != nil {
		return nil, "", fmt.Errorf("%w: %.40q is not a time", api.ErrInvalid, before)
	}
	object := k.Short + "/" + name
	page, err := pr.Activities(pr.r, api.ActivityQuery{Search: object})
	if err != nil {
		return nil, "", err
	}
	if doc, change, err = page.Before(object, t); err != nil {
		return nil, "", fmt.Errorf("%w: %w", api.ErrInvalid, err)
	}
	return doc, change, nil
}
