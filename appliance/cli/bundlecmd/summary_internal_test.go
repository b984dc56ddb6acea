package bundlecmd

import (
	"fmt"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/airgap/bundle"
)

func TestTheSummaryOfALargeBundleIsShort(t *testing.T) {
	c := bundle.Contents{Remarked: []string{"charts/app:1, a Helm chart"}, Attachments: 400}
	for i := range 200 {
		c.Tagged = append(c.Tagged, fmt.Sprint("app:", i))
		c.Pinned = append(c.Pinned, fmt.Sprintf("r.test/team/part%d@sha256:0", i))
	}
	var out strings.Builder
	printContents(&out, c)
	for _, want := range []string{"a Helm chart", "170 more tags", "200 images by digest in r.test/team", "400 attach"} {
		if !strings.Contains(out.String(), want) || strings.Count(out.String(), "\n") > 40 {
			t.Errorf("want few lines with %q, got\n%s", want, &out)
		}
	}
}
