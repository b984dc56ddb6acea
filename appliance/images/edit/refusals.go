package edit

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/registry"
	"skerry.dev/skerry/appliance/registry/deletion"
	"skerry.dev/skerry/meta"
)

// explainerFor returns a function that words the refusals of a deletion for the sender of r. It names a command only
// if the sender may run it. The function is not safe for concurrent use.
func (e *Editor) explainerFor(r *http.Request) func(refusal error) string {
	texts := map[meta.TagRule]string{}
	return func(refusal error) string {
		protected, is := errors.AsType[deletion.ProtectedError](refusal)
		if !is || e.WhoUnprotects == nil {
			return refusal.Error()
		}
		if texts[protected.Rule] == "" {
			texts[protected.Rule] = e.explainProtection(r, protected)
		}
		return texts[protected.Rule]
	}
}

// explainerForAdmin is explainerFor for the work of administrators and schedules, whose requests may lack credentials.
func (e *Editor) explainerForAdmin(r *http.Request) func(refusal error) string {
	return e.explainerFor(r.WithContext(auth.WithLocal(r.Context())))
}

func (e *Editor) explainProtection(r *http.Request, protected deletion.ProtectedError) string {
	switch who, team := e.WhoUnprotects(r, protected.Rule); {
	case who != "":
		return "the tag is protected; ask " + who + " to change the rule"
	case team != "": // without the flag, the command could remove a central rule with the same patterns
		return protected.Error() + " --namespace " + team
	}
	return protected.Error()
}

// recordedRefusalsMax limits the records for one repository, because a pattern can match thousands of protected tags.
const recordedRefusalsMax = 10

// recordRefusals writes the refusals of a plan into the audit log. The reasons have no advice, because the roles of
// their readers differ.
func (e *Editor) recordRefusals(r *http.Request, who registry.Caller, p *deletion.Plan) {
	recorded := p.Refused[:min(len(p.Refused), recordedRefusalsMax)]
	for i, refused := range recorded {
		why := refused.Err.Error()
		if protected, is := errors.AsType[deletion.ProtectedError](refused.Err); is {
			why = "the tag is protected by the rule for " + protected.Rule.Tags + " in " + protected.Rule.Repositories
		}
		if more := len(p.Refused) - len(recorded); more > 0 && i == len(recorded)-1 {
			why += fmt.Sprintf("; further denied deletions in this repository: %d", more)
		}
		reference := strings.TrimLeft(strings.TrimPrefix(refused.Image, string(p.Repo)), ":@")
		e.Audit(r, registry.Event{
			Action: registry.Delete, Object: registry.ObjectManifest, Caller: who, Repo: p.Repo, Reference: reference,
			Status: http.StatusForbidden, Why: why,
		})
	}
}
