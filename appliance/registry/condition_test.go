package registry_test

import (
	"testing"

	"github.com/opencontainers/go-digest"
)

func TestATagChangesOnlyIfItsConditionHolds(t *testing.T) {
	o := &others{}
	w := withOthers(t, o)
	const at = "/v2/team/app/manifests/"
	d := w.pushImage("team/app", "v1")
	first := w.do("GET", at+"v1", nil).body
	mine, theirs := []byte(" "+string(first)), []byte("\n"+string(first))
	match := func(d digest.Digest) head { return head{"If-Match", `"` + d.String() + `"`} }

	for _, condition := range []head{match(digest.FromBytes(mine)), {"If-Match", ""}, {"If-None-Match", "*"}} {
		w.do("PUT", at+"v1", mine, condition).want(412)
		w.do("DELETE", at+"v1", nil, condition).want(412)
	}
	w.do("PUT", at+"new", mine, head{"If-Match", "*"}).want(412)
	w.do("PUT", at+"new", mine, head{"If-None-Match", "*"}).want(201).wantHead("Skerry-Condition", "checked")

	o.spread = func([]digest.Digest) error { // after this node has checked the condition
		o.spread = nil
		w.do("PUT", at+"v1", theirs, match(d)).want(201)
		return nil
	}
	w.do("PUT", at+"v1", mine, match(d)).want(412)
	w.do("DELETE", at+"v1", nil, match(digest.FromBytes(theirs))).want(202)
	w.do("GET", at+"v1", nil).want(404)
}
