package meta_test

import (
	"testing"

	"skerry.dev/skerry/meta"
)

func TestTheOldNamespacesAreForgottenWithTheLastTraceOf110(t *testing.T) {
	const release110 = 20
	for name, c := range map[string]struct {
		levels  []uint16
		restore bool
		want    error
	}{
		"a new registry":         {[]uint16{meta.Level}, false, nil},
		"a restore of a new one": {[]uint16{meta.Level}, true, nil},
		"an upgrade":             {[]uint16{meta.Level, release110, meta.Level}, false, meta.ErrNotFound},
		"a restore of 1.10":      {[]uint16{meta.Level, release110}, true, meta.ErrNotFound},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			w.must(w.Founded(t.Context()))
			for _, level := range c.levels {
				w.nodeOfLevel(level)
			}
			if c.restore {
				w.must(w.ResetNodes(t.Context()))
			}

			_, err := w.Resource(meta.OldNamespacesKind, "", meta.OldNamespacesName)
			w.wants(err, c.want)
		})
	}
}
