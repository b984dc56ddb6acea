package resource

import (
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
