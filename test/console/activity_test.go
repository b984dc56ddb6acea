//go:build console

package console

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/opencontainers/go-digest"
)

// clippedText returns the text of an element in a cell that hides a part of its content, or "".
const clippedText = `[...document.querySelectorAll("main td, main td *")].find(
	e => e.clientWidth > 0 && e.scrollWidth > e.clientWidth + 1)?.textContent ?? ""`

// testLongReasons checks that the Activity page shows long names and reasons in full.
func testLongReasons(t *testing.T, r *registry) {
	r.control("/tokens/"+strings.Repeat("deployment", 6)+"?expires=never", object{})
	r.Do(http.MethodPut, "/v2/web/"+strings.Repeat("checkout", 12)+"/manifests/1", http.Header{}, strings.NewReader("{"))
	r.Do(http.MethodDelete, "/apis/skerry.dev/v1/users/absent", http.Header{}, nil)
	reason := "the image web/shop@" + digest.FromString("image").String() + " has 3 critical vulnerabilities: " +
		"CVE-2021-44228 in org.apache.logging.log4j:log4j-core 2.14.1, CVE-2022-22965 in " +
		"org.springframework:spring-beans 5.3.17, CVE-2024-3094 in xz-utils 5.6.0; push an image with newer " +
		"versions of these packages, or ask an administrator to add them to the allowlist with an expiry date"
	b := r.open()
	b.signIn(r.User, r.Password)
	for _, width := range []int64{1366, 1200, 768, phone} {
		b.look(width, false)
		b.visit("/console/activity/")
		get(b, "lengthen a reason and a name", chromedp.Evaluate[string](fmt.Sprintf(
			`document.querySelector(".sk-reason bdi").textContent = %q;
			document.querySelector("td .sk-mono").textContent = "system:serviceaccount:production:deployer"`, reason)))
		for _, check := range []string{layoutFault, clippedText} {
			if fault := get(b, "layout", chromedp.Evaluate[string](check)); fault != "" {
				t.Errorf("at %d pixels: %s", width, fault)
			}
		}
		if dir := os.Getenv("PICTURES"); dir != "" {
			picture(b, filepath.Join(dir, fmt.Sprintf("reasons-%d.png", width)), width)
		}
	}
}
