package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/cli/cmdutil"
)

// A changeResult is what -o json prints for a change that has no report of its own.
type changeResult struct {
	Name   string `json:"name,omitempty"`
	Result string `json:"result"` // one word, such as [api.ResultCreated]

	Password string    `json:"password,omitempty"` // only if it was generated
	Secret   string    `json:"secret,omitempty"`
	Expires  time.Time `json:"expires,omitzero"`

	Revoked  []string `json:"revoked,omitempty"` // sentences about other credentials that the change has deleted
	Warnings []string `json:"warnings,omitempty"`
}

// resultOf returns the result of a finished change, with the warnings of the registry.
func resultOf(c *cli.Context, name, result string) changeResult {
	return changeResult{Name: name, Result: result, Warnings: outcome.Warnings(c.Context)}
}

// showSecret prints r, or its generated secret if it has one. Only the secret then goes to standard output, so that a
// script can capture it.
func showSecret(c *cli.Context, r changeResult, what string) error {
	secret := cmp.Or(r.Password, r.Secret)
	if secret == "" || cmdutil.WantsData(c) {
		return cmdutil.ShowText(c, r, "")
	}
	_, _ = fmt.Fprintf(c.App.ErrWriter, "%s (it will not be shown again):\n", what)
	_, err := fmt.Fprintln(c.App.Writer, secret)
	return err
}

// deleteEach calls remove with a result for each argument, and prints the successful ones even if others fail. line is
// the format of the line of success, with one verb for the name.
func deleteEach(c *cli.Context, line string, remove func(r *changeResult) error) error {
	var all []changeResult
	err := cmdutil.EachArg(c, func(name string) error {
		r, earlier := changeResult{Name: name, Result: api.ResultDeleted}, len(outcome.Warnings(c.Context))
		if err := remove(&r); err != nil {
			return err
		}
		r.Warnings = slices.Concat(r.Warnings, outcome.Warnings(c.Context)[earlier:])
		if cmdutil.WantsData(c) {
			all = append(all, r)
			return nil
		}
		return cmdutil.ShowDone(c, r, line, name)
	})
	if len(all) == 0 {
		return err
	}
	return errors.Join(err, cmdutil.Show(c, all, nil))
}
