package webhook

import (
	"context"
	"errors"
	"time"

	"skerry.dev/skerry/kube/resource"
)

// greet sends one message to a chat, outside the queue. The channel gets the result. Nobody has to wait for it.
func (s *Sender) greet(ctx context.Context, hook resource.Webhook) <-chan error {
	ctx = context.WithoutCancel(ctx)
	result := make(chan error, 1)
	go func() { // ends after sendMax at the latest
		var c client
		defer c.close()

		text := "Hello. The webhook " + literal(hook.Name) + " sends its events here."
		err := c.send(ctx, s, hook, event{Notice: text, Time: s.Cluster.Clock.Now()})
		if err != nil {
			s.Log.WarnContext(ctx, "a chat did not get its greeting", "webhook", hook.Name, "err", err)
		}
		result <- err
	}()
	return result
}

// greetingWarning waits for the result of a greeting. It returns "" if the chat has accepted it.
func greetingWarning(result <-chan error, limit time.Duration) string {
	var err error
	select {
	case err = <-result:
	case <-time.After(limit):
		return "the chat has not responded yet, and may be unreachable; check that it shows a greeting"
	}

	switch {
	case err == nil:
		return ""
	case errors.As(err, new(*statusError)):
		return "the chat has rejected the greeting, so check spec.url: " + err.Error()
	}
	return checkFailed + err.Error()
}

// acceptsOthers reports whether the rejection of an event is about that event. Mattermost rejects all messages alike if
// its hook is deleted. So a chat must accept a notice, and then reject the event once more.
func (w *worker) acceptsOthers(ctx context.Context, hook resource.Webhook, e event) bool {
	if hook.Format != resource.Slack || w.noticed == e.ID {
		return true
	}

	notice := event{Notice: "This chat has rejected a message. Run `skerry status`.", Time: w.Cluster.Clock.Now()}
	if w.client.send(ctx, w.Sender, hook, notice) == nil {
		w.noticed = e.ID
	}
	return false
}
