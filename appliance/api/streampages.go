package api

import (
	"context"
	"net/http"
	"net/url"

	"skerry.dev/skerry/meta"
)

// StoredImages is a page of image streams, each with [StreamImages.Stored].
type StoredImages struct {
	Streams  []StreamImages `json:"streams"`            // the image streams of this page
	Continue string         `json:"continue,omitempty"` // selects the next page; empty on the last one
}

// A QuickCheck is the result of checking a page of image streams without asking other registries.
type QuickCheck struct {
	// Streams counts the streams whose references can all be pulled, and References counts these references.
	Streams    int `json:"streams"`
	References int `json:"references"`
	// Undecided has the other streams of the page. The caller must check each of them.
	Undecided []meta.RepoName `json:"undecided,omitempty"`
	Continue  string          `json:"continue,omitempty"` // selects the next page; empty on the last one
}

// StoredImages returns the streams of all pages of [StreamsOperator.StoredImages].
func (c *Client) StoredImages(ctx context.Context) (all []StreamImages, err error) {
	for query := (url.Values{}); ; {
		page, err := fetch[StoredImages](ctx, c, http.MethodGet, streamsPath+"/stored?"+query.Encode(), nil)
		if err != nil {
			return nil, err
		}
		all = append(all, page.Streams...)
		if page.Continue == "" {
			return all, nil
		}
		query.Set("continue", page.Continue)
	}
}

// QuickCheck returns the sum of all pages of [StreamsOperator.QuickCheck].
func (c *Client) QuickCheck(ctx context.Context, namespace string) (sum QuickCheck, err error) {
	for query := (url.Values{"namespace": {namespace}}); ; {
		page, err := fetch[QuickCheck](ctx, c, http.MethodGet, streamsPath+"/quick-check?"+query.Encode(), nil)
		if err != nil {
			return QuickCheck{}, err
		}
		sum.Streams += page.Streams
		sum.References += page.References
		sum.Undecided = append(sum.Undecided, page.Undecided...)
		if page.Continue == "" {
			return sum, nil
		}
		query.Set("continue", page.Continue)
	}
}
