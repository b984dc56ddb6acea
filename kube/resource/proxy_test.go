package resource_test

import (
	"fmt"
	"strings"
	"testing"

	"skerry.dev/skerry/kube/resource"
)

func TestAnInvalidProxyIsRejectedWithoutItsPassword(t *testing.T) {
	for _, c := range []struct {
		url            string
		decodes, valid bool
	}{
		{url: "http://a:b#wxyz@127.0.0.1:1"},
		{url: "a:wxyz@127.0.0.1:1"},
		{url: "http://a:123/wxyz@127.0.0.1:1", decodes: true}, // release 1.4 stored it
		{url: "http://a:b%23wxyz@127.0.0.1:1", decodes: true, valid: true},
	} {
		for _, field := range []string{"http", "https"} {
			_, doc := storedAs(t, resource.ConfigKind, fmt.Sprintf("{proxy: {%s: %q}}", field, c.url))
			d, err := resource.Decode(doc)
			decodes := err == nil
			if decodes {
				err = d.Mistakes()
			}
			if decodes != c.decodes || (err == nil) != c.valid || strings.Contains(fmt.Sprint(err), "wxyz") {
				t.Errorf("%s: %+v: %v", field, c, err)
			}
		}
	}
}
