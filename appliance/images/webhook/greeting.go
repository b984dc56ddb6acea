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

		err := c.send(ctx, s, hook, event{Greets: hook.Name, Time: s.Cluster.Clock.Now()})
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
