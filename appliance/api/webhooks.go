package api

// WebhookStatus is the state of the deliveries to a webhook.
type WebhookStatus struct {
	Name        string `json:"name"`
	Waiting     int    `json:"waiting"`           // events that are not accepted yet
	DeadLetters int    `json:"deadLetters"`       // events that were given up
	Problem     string `json:"problem,omitempty"` // the error of the last delivery or check; absent if it succeeded
}
