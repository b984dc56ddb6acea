package spare

import "testing"

func TestACopyIsDroppedOnlyIfThatHelps(t *testing.T) {
	const mib, size = 1 << 20, 100_000 << 20
	for name, c := range map[string]struct {
		free, spare int64
		dropped     bool
	}{
		"uploads have room":              {20_000, 5_000, false},
		"uploads would get little":       {10_000, 500, false},
		"uploads would stay rejected":    {5_000, 3_000, false},
		"uploads would get 2 %":          {9_000, 3_000, true},
		"the metadata would continue":    {1, 100, true},
		"the disk would stay quite full": {1, 1, false},
	} {
		disk := func(free int64) Disk { return Disk{Size: size, Free: free * mib, Room: free*mib - size/10} }
		if got := disk(c.free).needs(c.spare * mib); got != c.dropped {
			t.Errorf("%s: dropped is %t", name, got)
		}
		if c.dropped && disk(c.free+c.spare).takes(c.spare*mib, 0) {
			t.Errorf("%s: the dropped copy is made again", name)
		}
	}
}
