package registry

import (
	"fmt"
	"net/url"
	"testing"
)

// The size of a range cannot overflow, and a page is never larger than its limit.
func FuzzNumbers(f *testing.F) {
	for _, seed := range []string{"0-9", "bytes 5-4/10", "-1-1", "0-9223372036854775807", "1001", "1e9"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if start, end, err := parseRange(text); err == nil {
			first, last, err := parseRange(fmt.Sprintf("%d-%d", start, end))
			if start < 0 || end+1 <= 0 || first != start || last != end || err != nil {
				t.Errorf("%q is %d-%d, and then %d-%d, %v", text, start, end, first, last, err)
			}
		}
		p, err := parsePage(&url.URL{RawQuery: "n=" + url.QueryEscape(text)}, 1)
		if err == nil && (p.n < 0 || p.n > pageMax) {
			t.Errorf("n=%q is a page of %d", text, p.n)
		}
	})
}
