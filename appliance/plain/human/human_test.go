package human_test

import (
	"strings"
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
			"30d":                      human.Duration(720 * time.Hour),
			"1h10m":                    human.Duration(70 * time.Minute),
		} {
			if got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
	})
}

func TestUnitsChangeAtTheirLimits(t *testing.T) {
	const day = 24 * time.Hour
	synctest.Test(t, func(t *testing.T) {
		for d, want := range map[time.Duration][3]string{
			-time.Hour:      {"just now", "0 min", "0s ago"},
			time.Minute - 1: {"just now", "0 min", "59s ago"},
			time.Minute:     {"1 min ago", "1 min", "1m ago"},
			time.Hour:       {"1 h ago", "1 h", "1h ago"},
			day:             {"yesterday", "24 h", "24h ago"},
			2 * day:         {"2 days ago", "2 days", "2d ago"},
			14 * day:        {"2 weeks ago", "14 days", "14d ago"},
			60 * day:        {"2 months ago", "60 days", "60d ago"},
			730 * day:       {"2 years ago", "730 days", "2y ago"},
		} {
			if got := [3]string{human.Ago(d), human.Remaining(d), human.ShortAge(time.Now().Add(-d))}; got != want {
				t.Errorf("%s: got %q, want %q", d, got, want)
			}
		}
	})
}

func TestListsCountTheItemsThatTheyOmit(t *testing.T) {
	names := []string{"a", "b", "c"}
	for _, c := range []struct{ got, want string }{
		{strings.Join(human.First(names, 1), "; "), "a; and 2 more"},
		{strings.Join(human.First(names, 3), "; "), "a; b; c"},
		{human.List(names, 2), "a, b and 1 more"},
		{human.List(names, 3), "a, b, c"},
		{human.List(names[:0], 3), ""},
		{human.Count(1, "tag", "tags"), "1 tag"},
		{human.Count(1284, "tag", "tags"), "1,284 tags"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}
