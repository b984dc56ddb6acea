package console

import (
	"fmt"
	"strings"

	"skerry.dev/skerry/appliance/api/problem"
)

// webhookNotes returns the notes for the row of a webhook.
func (pr *pageRequest) webhookNotes(ofObject []string) []string {
	notes := withWebhookFields(ofObject...)
	if pr.Live.Now().Isolated {
		notes = append(notes, "Events cannot be delivered: the registry runs with the setting isolated")
	}
	return notes
}

// testWebhook sends a test to the webhook of the form, and shows the result above the list.
func (pr *pageRequest) testWebhook() error {
	name := pr.r.PostForm.Get("name")
	if name == "" {
		return errForm
	}
	pr.row = name

	test, err := pr.apiClient().TestWebhook(pr.r.Context(), name)
	if m, is := reasonOf(err); is {
		test.Problem = m.Error
	} else if err != nil {
		return err
	}

	result := formResult{Sign: "ok", Title: "The test of " + name + " has failed."}
	if test.Accepted {
		result.Title = fmt.Sprintf("The endpoint of %s accepted the test with status %d.", name, test.Status)
	}
	if test.Problem != "" {
		result.Sign, result.Lines = "warn", sentences(withWebhookFields(test.Problem))
	}
	return pr.redirectWithResult(webhookKind().list(), result)
}

// withWebhookFields returns messages about a webhook with the labels of its form instead of paths and commands.
func withWebhookFields(messages ...string) (all []string) {
	labels := strings.NewReplacer(
		"spec.addresses to Private", `Endpoint location to "private network"`,
		"spec.addresses to Loopback", `Endpoint location to "the registry's machine"`,
		"spec.url", "the URL",
		"spec.sendAgain", "spec.sendAgain in the YAML",
		"spec.trustedCA", "spec.trustedCA in the YAML",
		"run skerry webhook list", "open the list again",
	)
	for _, text := range messages {
		if cause, _, is := problem.CauseNoSecret.Cut(text); is {
			text = cause + "enter a Signing secret, or empty the field Secret object"
		}
		all = append(all, labels.Replace(text))
	}
	return all
}
