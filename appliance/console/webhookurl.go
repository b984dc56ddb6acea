package console

import "skerry.dev/skerry/kube/resource"

// hideChatURL returns a stored object for its form. It hides the URL of a chat, which is a secret.
func hideChatURL(k objectKind, stored []byte) ([]byte, error) {
	if k.kind != resource.WebhookKind {
		return stored, nil
	}
	hook, err := resource.ReadWebhook(stored)
	if err != nil || hook.Format != resource.Slack {
		return stored, err
	}
	return resource.HideWebhookURL(stored)
}

// restoreChatURL puts the stored URL into the YAML of a webhook's form, unless the user has changed the hidden one.
func (pr *pageRequest) restoreChatURL(doc string) (string, error) {
	k, name := webhookKind(), pr.r.URL.Query().Get("name")
	if name == "" {
		return doc, nil
	}
	stored, err := pr.apiClient().Object(pr.r.Context(), k.resource(), name)
	if err != nil {
		return "", err
	}
	hook, err := resource.ReadWebhook(stored)
	if err != nil {
		return "", err
	}

	form, _ := k.formOf(doc) // the apply reports invalid YAML
	if form.Get("url") != resource.HideURL(hook.URL) {
		return doc, nil
	}
	return overlay(doc, k.fields, map[string]string{"url": hook.URL})
}
