package edit

import (
	"errors"
	"net/http"

	"skerry.dev/skerry/appliance/registry/deletion"
	"skerry.dev/skerry/meta"
)

// explainerFor returns a function that words the refusals of a deletion for the sender of r. It names a command only
// if the sender may run it. The function is not safe for concurrent use.
func (e *Editor) explainerFor(r *http.Request) func(refusal error) string {
	owners := map[meta.TagRule]string{}
	return func(refusal error) string {
		protected, is := errors.AsType[deletion.ProtectedError](refusal)
		if !is || e.WhoUnprotects == nil {
			return refusal.Error()
		}
		who, known := owners[protected.Rule]
		if !known {
			who = e.WhoUnprotects(r, protected.Rule)
			owners[protected.Rule] = who
		}
		if who == "" {
			return refusal.Error()
		}
		return "the tag is protected; ask " + who + " to change the rule"
	}
}
