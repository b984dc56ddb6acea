package resource_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"skerry.dev/skerry/kube/resource"
)

func TestAHiddenWebhookURLCannotBeStored(t *testing.T) {
	const hook = `{"apiVersion": "skerry.dev/v1", "kind": "Webhook", "metadata": {"name": "a"}, "spec": {"url": %q}}`
	for _, origin := range []string{"https://ci.test", "http://ci.test:8080", "https://[2001:db8::1]"} {
		doc, err := resource.HideWebhookURL(fmt.Appendf(nil, hook, origin+"/secret"))
		var shown resource.WebhookObject
		if err := errors.Join(err, json.Unmarshal(doc, &shown)); err != nil {
			t.Fatal(err)
		}
		for _, hidden := range []string{shown.Spec.URL, strings.Replace(shown.Spec.URL, ")", ", changed)", 1)} {
			if _, err := url.Parse(hidden); err == nil {
				t.Errorf("%s is a URL, so release 1.3 would store it", hidden)
			}
			if _, err := resource.Decode(fmt.Appendf(nil, hook, hidden)); !strings.Contains(fmt.Sprint(err), "skerry get") {
				t.Errorf("%s: got %v, want the remedy", hidden, err)
			}
		}
	}
}
