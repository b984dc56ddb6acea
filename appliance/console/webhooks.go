package console

import (
	"fmt"
	"net/http"
	"strings"
)

// webhooksSection shows a page about webhooks, or handles its form.
func (pr *pageRequest) webhooksSection(rest string) error {
	switch posted := pr.r.Method == http.MethodPost; {
	case rest == "test" && posted:
		return pr.testWebhook()
	case rest == "" && !posted:
		return pr.webhooks()
	}
	return webhookKind().serve(pr, rest)
}

func (pr *pageRequest) webhooks() error {
	k := webhookKind()
	docs, err := pr.Operator.Objects(pr.r.Context(), k.kind)
	if err != nil {
		return err
	}

	p := objectsPage{About: k.about}
	for _, doc := range docs {
		row, err := k.row(doc)
		if err != nil {
			return err
		}
		row.Notes = withWebhookFields(row.Notes...)
		if pr.Live.Now().Isolated {
			row.Notes = append(row.Notes, "Events cannot be delivered: the registry runs with the setting isolated")
		}
		p.Rows = append(p.Rows, row)
	}
	return pr.show(http.StatusOK, "webhooks.html", k.title, k.key, p)
}

// testWebhook sends a test to the webhook of the form, and shows the result above the list.
func (pr *pageRequest) testWebhook() error {
	name := pr.r.PostForm.Get("name")
	if name == "" {
		return errForm
	}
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
		if cause, _, is := strings.Cut(text, "run skerry secret create"); is {
			text = cause + "enter a Signing secret, or empty the field Secret object"
		}
		all = append(all, labels.Replace(text))
	}
	return all
}
