package cmdutil

import (
	"fmt"
	"net/http"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api/outcome"
)

// WithWarnings returns an action that runs action, and then prints the registry's warnings on standard error. If a
// warning is about unfinished work, the action returns [ErrFound] instead of nil.
func WithWarnings(action cli.ActionFunc) cli.ActionFunc {
	return func(c *cli.Context) error {
		c.Context = outcome.WithWarnings(c.Context)
		err := action(c)
		for _, text := range outcome.Warnings(c.Context) {
			_, _ = fmt.Fprintf(c.App.ErrWriter, "warning: %.500s\n", text)
		}
		if err == nil && len(outcome.Unfinished(c.Context)) > 0 {
			return ErrFound
		}
		return err
	}
}

// A warningTransport adds the warnings of each response to the context of its request.
type warningTransport struct{ *http.Transport }

// RoundTrip implements [http.RoundTripper].
func (t warningTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := t.Transport.RoundTrip(r)
	if err == nil {
		outcome.Warn(r.Context(), resp.Header.Values(outcome.WarningHeader)...)
	}
	return resp, err
}
