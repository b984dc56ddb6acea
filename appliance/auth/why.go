package auth

import (
	"net/http"

	"skerry.dev/skerry/meta"
)

// HeaderWhy is the header in which a loader names its [meta.Way]. The registry records it with the actor of a push.
const HeaderWhy = "Skerry-Why"

// Why returns the way that a loader has given for a push, without By. Any other text counts as an ordinary push, so
// that a client cannot write what it likes into the history.
func Why(r *http.Request) meta.Provenance {
	if p := meta.ParseWay(r.Header.Get(HeaderWhy)); p.Loaded() || p.Privileged() {
		return p
	}
	return meta.Provenance{}
}
