package human_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/plain/human"
)

func TestFormats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := digest.FromString("")
		for want, got := range map[string]string{
			"1.5 KiB":                  human.Size(1536),
			"0 B":                      human.Size(-1),
			"e3b0c44298fc":             human.Digest(d),
			"sha256:e3":                human.Digest("sha256:e3"),
			"sha256-e3b0c44298fc….sig": human.Tag("sha256-" + d.Encoded() + ".sig"),
			"sha256-e3.sig":            human.Tag("sha256-e3.sig"),
			"yesterday":                human.Ago(30 * time.Hour),
			"30 h":                     human.Remaining(30 * time.Hour),
			"30h ago":                  human.ShortAge(time.Now().Add(-30 * time.Hour)),
			"3 days from now":          human.Time(time.Now().Add(72*time.Hour - time.Second)),
			"720h":                     human.Duration(720 * time.Hour),
			"1h10m":                    human.Duration(70 * time.Minute),
		} {
			if got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
	})
}
