package webhook

import (
	"net/http"
	"strings"
	"testing"
)

func TestHeadersOfASecretAreCleanedAndHidden(t *testing.T) {
	h := http.Header{}
	secrets, err := authenticate(h, nil, map[string][]byte{
		"secret": []byte("the-key"), "tls.key": []byte("not for webhooks"),
		"header.authorization": []byte("\ufeffBasic YW5uOmh1bnRlcjI=\r\n"),
	})
	if err != nil || len(h) != 3 || h.Get("Authorization") != "Basic YW5uOmh1bnRlcjI=" {
		t.Errorf("%v (%v)", h, err)
	}
	if got := excerpt("hunter2, YW5uOmh1bnRlcjI=, the-key", secrets); got != "(hidden), (hidden), (hidden)" {
		t.Errorf("an answer is shown as %q", got)
	}
}

func TestAWrongSecretIsNamedWithoutItsValues(t *testing.T) {
	value := []byte("hunter2")
	for _, c := range []struct {
		data map[string][]byte
		want string
	}{
		{nil, "has no key secret"},
		{map[string][]byte{"Authorization": value}, "only keys such as header.Authorization"},
		{map[string][]byte{"Secret": value, "header.A": value}, "has no key secret"},
		{map[string][]byte{"header.content-type": value}, "cannot set this header"},
		{map[string][]byte{"header.X-Hub-Signature-256": value}, "cannot set this header"},
		{map[string][]byte{"header.": value}, "cannot set this header"},
		{map[string][]byte{"header.A": []byte("hunter2\nB: c")}, "no single line of text in the key header.A"},
		{map[string][]byte{"header.A": nil}, "no single line"},
	} {
		_, err := authenticate(http.Header{}, nil, c.data)
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: %v, want %q", c.data, err, c.want)
		}
	}
}
