package cache_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"skerry.dev/skerry/appliance/admission/admissiontest"
	"skerry.dev/skerry/appliance/oci/ocitest"
	"skerry.dev/skerry/kube/resource"
)

func TestTheStatusNamesATagThatIsHeldForADay(t *testing.T) {
	inWorld(t, resource.Upstream{FreshFor: time.Minute}, func(w *world) {
		reports := func(want bool) {
			w.t.Helper()
			if got := fmt.Sprint(w.cache.DenialProblems()); strings.Contains(got, ":1: the next image") != want {
				w.t.Fatalf("got the problems %s", got)
			}
		}
		old := w.publish(ocitest.NewImage("old"))
		w.serves(old, "")
		admissiontest.Gate(w.t, w.meta, "up/*")
		for _, name := range []string{"morning", "evening", "next morning"} {
			reports(false)
			w.publish(ocitest.NewImage(name))
			w.pass(13 * time.Hour)
			w.serves(old, "waits")
		}
		reports(true)
		w.publish(old)
		w.pass(time.Minute)
		w.serves(old, "")
		reports(false)
	})
}
