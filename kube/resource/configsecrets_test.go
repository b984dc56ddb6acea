package resource_test

import (
	"bytes"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"skerry.dev/skerry/kube/resource"
)

// reapplied applies doc to a stored document, and returns the result.
func reapplied(doc, stored []byte) ([]byte, error) {
	d, err := resource.Decode(doc)
	if err == nil {
		err = d.Mistakes()
	}
	if err != nil {
		return nil, err
	}
	next, _, err := d.Revise(stored, resource.Stamp{})
	return next, err
}

func TestAPasswordInAURLIsHiddenAndKept(t *testing.T) {
	specs := []string{
		"{proxy: {http: %q}}", "{proxy: {https: %q}}", "{storage: {s3: {bucket: b, region: r, regionEndpoint: %q}}}",
	}
	for _, spec := range specs {
		for _, login := range []string{"bob:wxyz", "bob:a@wxyz", "bob:a%23:wxyz", "wxyz", "wxyz:"} {
			address := "http://" + login + "@host.test:1"
			_, stored := storedAs(t, resource.ConfigKind, fmt.Sprintf(spec, address))
			export, err := resource.Export(stored, false)
			if err != nil || bytes.Contains(export, []byte("wxyz")) {
				t.Errorf("the export of %s is %s, %v", stored, export, err)
			}

			if next, err := reapplied(export, stored); err != nil || !bytes.Contains(next, []byte(address)) {
				t.Errorf("the apply of %s stores %s, %v", export, next, err)
			}
			if next, err := reapplied(export, nil); err == nil {
				t.Errorf("another registry stores %s", next)
			}
			moved := bytes.ReplaceAll(export, []byte("host.test"), []byte("other.test"))
			if next, err := reapplied(moved, stored); err == nil {
				t.Errorf("another host gets the password: %s", next)
			}
		}
	}
}

func TestAHiddenProxyIsNoURL(t *testing.T) {
	for _, address := range []string{"http://bob:wxyz@host.test", "http://wxyz@host.test"} {
		_, stored := storedAs(t, resource.ConfigKind, fmt.Sprintf("{proxy: {http: %q}}", address))
		export, err := resource.Export(stored, false)
		if err != nil {
			t.Fatal(err)
		}

		_, hidden, _ := strings.Cut(string(export), `"http":"`)
		hidden, _, _ = strings.Cut(hidden, `"`)
		if _, err := url.Parse(hidden); err == nil {
			t.Errorf("%q is a URL, so release 1.10 would store it", hidden)
		}
	}
}

func TestAnInvalidStoredProxyIsHiddenAndStillReported(t *testing.T) {
	k, stored := storedAs(t, resource.ConfigKind, `{proxy: {http: "http://a:123/wxyz@host.test"}}`)
	shown, err := resource.Show(stored, 1, false)
	if err == nil {
		shown, err = resource.WithMistakes(k, shown, nil)
	}
	if err != nil || bytes.Contains(shown, []byte("wxyz")) || !bytes.Contains(shown, []byte("not a valid URL")) {
		t.Errorf("got %s, %v", shown, err)
	}
}
