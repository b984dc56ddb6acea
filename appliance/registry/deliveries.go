package registry

import (
	"net/http"

	"github.com/opencontainers/go-digest"

	"skerry.dev/skerry/appliance/admission"
	"skerry.dev/skerry/appliance/remote"
	"skerry.dev/skerry/meta"
)

// A Delivery is the result of a request for a manifest or a blob that is in another registry.
type Delivery int

// These are the results.
const (
	Delivered   Delivery = iota
	Undelivered          // the client has got an error, or has stopped waiting
	CutShort             // the blob has begun, and has broken off while the client was reading
)

// noteBlobDelivery calls [Origins.NoteDelivery] after the response for a remote blob.
func (r repository) noteBlobDelivery(req *http.Request, d digest.Digest, response *recorder) {
	hasContent := response.status == http.StatusOK || response.status == http.StatusPartialContent
	switch {
	case onlyChecks(req):
	case response.status == 0, response.status >= http.StatusBadRequest:
		r.origins.NoteDelivery(r.name, d, Undelivered)
	case !hasContent:
	case response.sent >= contentLength(response.Header()):
		r.origins.NoteDelivery(r.name, d, Delivered)
	case response.sent > 0 && req.Context().Err() == nil:
		r.origins.NoteDelivery(r.name, d, CutShort)
	default:
		r.origins.NoteDelivery(r.name, d, Undelivered)
	}
}

// noteImportFailure calls [Origins.NoteDelivery] if the upstream has failed to deliver a manifest.
func (n *namespace) noteImportFailure(t target, err error) {
	switch {
	case meta.Absent(err), admission.Denied(err):
	case t.digest == "" && remote.Absent(err): // clients ask for signatures that most images lack
	default:
		n.origins.NoteDelivery(t.repo, t.digest, Undelivered)
	}
}
