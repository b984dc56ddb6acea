package setting_test

import (
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/config/setting"
	"skerry.dev/skerry/appliance/plain"
)

func TestAFileIsLimited(t *testing.T) {
	for content, want := range map[string]string{
		"words: [" + strings.Repeat("a,", 20_000) + "]":                "limit of 20000",
		"word: " + strings.Repeat("[", 101) + strings.Repeat("]", 101): "limit of 100 levels",
		strings.Repeat("a: b\n", 501):                                  "limit of 500",
	} {
		_, table := newExample()
		_, err := table.Resolve(setting.Sources{Name: "f", Content: []byte(content)})
		if err == nil || !strings.HasPrefix(err.Error(), "f:") || !strings.Contains(err.Error(), want) {
			t.Errorf("%.20q: %.200v, want %s", content, err, want)
		}
	}
}

// A parsed period is positive, and parses to the same value after Go has formatted it.
func FuzzPeriod(f *testing.F) {
	for _, seed := range []string{"90s", "1d12h", "65535d2562047h", "1d-24h", "d", "1e9h", "99999999999d"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		d, err := setting.Positive(text, plain.Duration)
		if err != nil {
			return
		}
		if again, err := setting.Positive(d.String(), plain.Duration); d <= 0 || again != d {
			t.Errorf("%q is %s, and then %s, %v", text, d, again, err)
		}
	})
}
