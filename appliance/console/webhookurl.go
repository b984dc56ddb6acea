package console

import "skerry.dev/skerry/kube/resource"

// hideChatURL returns a stored object for its form. It hides the URL of a chat, which is a secret. An apply keeps
// the stored URL.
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
