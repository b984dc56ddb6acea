package api

import (
	"encoding/json"
	"net/http"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/meta"
)

// TagRulesVersion returns a hash of the rules for immutable tags. A client sends the hash with a change, so that the
// registry can detect a concurrent change.
func TagRulesVersion(rules []meta.TagRule) string {
	text, err := json.Marshal(append([]meta.TagRule{}, rules...)) // not null if there are none
	if err != nil {
		panic("rules for tags are plain data: " + err.Error())
	}
	return digest.FromBytes(text).Encoded()
}

func (h *handler) tagRuleRoutes() []route {
	return []route{
		h.forAdmins("GET "+Prefix+"/tagrules", "List the rules for immutable tags",
			answer(func(r *http.Request, _ string, _ noBody) ([]meta.TagRule, error) {
				return h.Operator.TagRules(r.Context())
			})),
		h.forAdmins("PUT "+Prefix+"/tagrules", "Replace the rules for immutable tags",
			answer(func(r *http.Request, actor string, q []meta.TagRule) (noBody, error) {
				before, err := h.Operator.TagRules(r.Context())
				if err != nil {
					return noBody{}, err
				}
				outcome.Of(r.Context()).Object = ChangedRules(before, q)
				return noBody{}, h.Operator.SetTagRules(r.Context(), r.URL.Query().Get("was"), q, actor)
			})),
	}
}
