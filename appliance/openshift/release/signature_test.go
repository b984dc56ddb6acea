package release_test

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/openshift/release"
	"skerry.dev/skerry/appliance/openshift/release/releasetest"
)

func TestVerify(t *testing.T) {
	first, second, stranger := releasetest.NewKey(t), releasetest.NewKey(t), releasetest.NewKey(t)
	keys, err := release.ParseKeys("# of the vendor\r\n" + strings.ReplaceAll(first.Public, "\n", "\r\n") + second.Public)
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(keys.Fingerprints(), " "); got != first.Fingerprint+" "+second.Fingerprint {
		t.Errorf("fingerprints: %s", got)
	}
	d, now := digest.FromString("release"), time.Now()
	good := second.Sign(t, d)
	first.Lifetime = time.Hour
	for name, c := range map[string]struct {
		signature []byte
		now       time.Time
		want      string
	}{
		"good":            {good, now, second.Fingerprint},
		"clock behind":    {good, time.Unix(0, 0), second.Fingerprint},
		"before its end":  {first.Sign(t, d), now, first.Fingerprint},
		"after its end":   {first.Sign(t, d), now.Add(48 * time.Hour), "it expired on"},
		"another key":     {stranger.Sign(t, d), now, "another key, " + stranger.Fingerprint[24:]},
		"another image":   {second.Sign(t, digest.FromString("other")), now, "for another image"},
		"changed text":    {bytes.Replace(good, []byte(`"test"`), []byte(`"best"`), 1), now, "it is not valid"},
		"cut":             {good[:len(good)-20], now, "it is not valid"},
		"another text":    {second.SignText(t, "{}"), now, "does not describe an image"},
		"long text":       {second.SignText(t, strings.Repeat(" ", 1<<17)), now, "over the limit"},
		"a page":          {[]byte("<html>"), now, "not a GPG signature"},
		"empty":           {nil, now, "not a GPG signature"},
		"only a text":     {[]byte("\xcb\x08b\x00\x00\x00\x00\x00{}"), now, "without a signature"},
		"format of 1990s": {[]byte("\xcb\x08b\x00\x00\x00\x00\x00{}\xc2\x02\x03\x05"), now, "version 3"},
	} {
		got, err := keys.Verify(c.signature, d, c.now)
		if err != nil {
			got += err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
	for _, text := range []string{"", "ssh-rsa AAAA", first.Public[:200]} {
		if _, err := release.ParseKeys(text); err == nil {
			t.Errorf("%q counts as a key", text)
		}
	}
}
