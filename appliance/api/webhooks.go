package api

import (
	"context"
	"errors"
	"net/http"
	"net/url"

	"skerry.dev/skerry/appliance/api/outcome"
)

// A WebhookOperator tests webhooks.
type WebhookOperator interface {
	// TestWebhook sends an event of the type Test from the node that sends all events. It does not change the state of
	// the webhook. A failed test is no error.
	TestWebhook(ctx context.Context, name string) (WebhookTest, error)
}

// WebhookStatus is the state of the deliveries to a webhook.
type WebhookStatus struct {
	Name        string `json:"name"`              // the name of the webhook
	Waiting     int    `json:"waiting"`           // the number of events that are not accepted yet
	DeadLetters int    `json:"deadLetters"`       // the number of events that were given up
	Problem     string `json:"problem,omitempty"` // the error of the last delivery or check; absent if it succeeded
}

// A WebhookTest is the result of the test of a webhook.
type WebhookTest struct {
	Name     string `json:"name"`              // the name of the webhook
	Node     string `json:"node"`              // the node that sends the events
	Accepted bool   `json:"accepted"`          // the endpoint has responded with a status from 200 to 299
	Status   int    `json:"status,omitempty"`  // the HTTP status of the endpoint; absent if it has not responded
	Problem  string `json:"problem,omitempty"` // why an event would not be delivered now; absent if it would
}

const webhooksPath = Prefix + "/webhooks"

func (h *handler) webhookTestRoute() route {
	return h.forAdmins("POST "+webhooksPath+"/{name}/test", "Test a webhook",
		answer(func(r *http.Request, _ string, _ noBody) (WebhookTest, error) {
			test, err := h.Operator.TestWebhook(r.Context(), r.PathValue("name"))
			if test.Problem != "" {
				outcome.Of(r.Context()).Err = errors.New(test.Problem)
			}
			return test, err
		}))
}

// TestWebhook is [WebhookOperator.TestWebhook].
func (c *Client) TestWebhook(ctx context.Context, name string) (WebhookTest, error) {
	return fetch[WebhookTest](ctx, c, http.MethodPost, webhooksPath+"/"+url.PathEscape(name)+"/test", nil)
}
