package remote

import (
	"net/http"

	"github.com/opencontainers/go-digest"
)

// HeaderCondition is in the response to a change of a tag if the registry has checked the condition of the request.
// Most registries ignore conditions.
const HeaderCondition = "Skerry-Condition"

// SetCondition lets a request change a tag only if the tag has the manifest was. If was is empty, the tag must not
// exist. Otherwise the response is 412.
func SetCondition(head http.Header, was digest.Digest) {
	if was == "" {
		head.Set("If-None-Match", "*")
	} else {
		head.Set("If-Match", `"`+was.String()+`"`)
	}
}
