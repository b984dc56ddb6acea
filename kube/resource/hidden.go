package resource

import (
	"bytes"
	"encoding/json"
	"strconv"
	"strings"
)

// hide returns [Hidden] for a value that is set.
func hide(s string) string {
	if s == "" {
		return ""
	}
	return Hidden
}

// hideBelow returns a [kindFuncs.hideChange] for the fields whose paths begin with prefix.
func hideBelow(prefix string) func(*Change) {
	return func(c *Change) {
		if strings.HasPrefix(c.Path, prefix) {
			c.From, c.To = hide(c.From), hide(c.To)
		}
	}
}

// hidePart hides a part of a string in a change. If only that part has changed, the new value has a mark.
func (c *Change) hidePart(hidden func(string) string) {
	inJSON := func(value string) string {
		var text string
		if json.Unmarshal([]byte(value), &text) != nil {
			return hide(value)
		}
		return strconv.Quote(hidden(text))
	}

	c.From, c.To = inJSON(c.From), inJSON(c.To)
	if c.From == c.To {
		c.To = strings.Replace(c.To, Hidden, "(hidden, changed)", 1)
	}
}

// Unrestored returns sentences about the values that an object does not get back from its earlier document, because the
// history of objects has no secrets.
func Unrestored(earlier []byte) (notes []string) {
	k, _ := storedKind(earlier) // an unknown kind has no such values
	hidden := bytes.Contains(earlier, []byte(Hidden))
	switch {
	case hidden && k.Name == WebhookKind:
		notes = append(notes, "The history has only the host of the URL. To restore the earlier URL, enter it again.")
	case hidden:
		notes = append(notes, "The history has no hidden values. An apply keeps the present ones.")
	}

	if k.Name == WebhookKind {
		if hook, _ := ReadWebhook(earlier); hook.SecretName != "" { // an apply reports an unreadable document
			notes = append(notes, "The signing secret and the headers in the Secret "+hook.SecretName+" stay as they are.")
		}
	}
	return notes
}
