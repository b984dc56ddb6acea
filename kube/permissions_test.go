package kube_test

import (
	"testing"

	"skerry.dev/skerry/kube"
)

func TestAMissingPermissionIsReportedUntilItIsGranted(t *testing.T) {
	w := newWorld(t)
	w.denied = "images"
	w.run()
	if missing := w.Status().MissingPermissions; missing != "" {
		t.Errorf("a cluster without image streams lacks %q", missing)
	}
	w.change(func() { w.groups = append(w.groups, imageGroup) })
	w.ReportFailure(kube.ErrUnavailable) // starts a check
	w.until("it is missing", func(s kube.Status) bool { return s.MissingPermissions == "get images" })
	w.change(func() { w.denied = "" })
	w.ReportFailure(kube.ErrUnavailable)
	w.until("it is granted", func(s kube.Status) bool { return s.MissingPermissions == "" })
}
