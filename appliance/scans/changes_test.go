package scans_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"skerry.dev/skerry/kube/resource"
)

func TestAPushAndAStatusDoNotReadOtherRepositories(t *testing.T) {
	const others = 500
	cost := func(others int) (allocations float64) {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			for i := range others {
				w.push(fmt.Sprint("other:", i), fmt.Sprint("a", i%25), fmt.Sprint("b", i/25))
			}
			w.pushDatabase(time.Now(), spring)
			w.configure(resource.ScannerSpec{})
			w.settle()
			images := others
			allocations = testing.AllocsPerRun(3, func() {
				images++
				w.push("app:1", fmt.Sprint("p", images))
				w.settle()
				w.equal(w.service.Status(w.Context()).Images.Covered, images)
			})
		})
		return allocations
	}
	if few, many := cost(50), cost(others); many > few+2*others {
		t.Errorf("%.0f allocations beside 50 images, and %.0f beside %d", few, many, others)
	}
}
