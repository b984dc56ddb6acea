package nodecmd

import (
	"testing"

	"skerry.dev/skerry/appliance/nodeconfig"
)

func TestFilesWithoutEffectCountOnlyForANeededRuntime(t *testing.T) {
	unread := nodeconfig.Verdict{NoEffect: "unread"}
	works, ineffective := installResult{present: true}, installResult{present: true, verdict: unread}
	for name, c := range map[string]struct {
		all         []installResult
		named, want bool
	}{
		"named":                  {[]installResult{ineffective, works}, true, true},
		"another works":          {[]installResult{ineffective, works}, false, false},
		"the other is absent":    {[]installResult{ineffective, {}}, false, true},
		"absent, or in an image": {[]installResult{{verdict: unread}}, true, false},
	} {
		if got := needsAttention(c.all, c.named, false); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
