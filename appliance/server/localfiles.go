package server

import (
	"context"
	"net/http"

	"skerry.dev/skerry/appliance/airgap/bundle"
	"skerry.dev/skerry/appliance/registry"
)

// WithFiles lets requests name files of this machine as their bodies. It must only serve the owner of the data, who can
// read these files anyway. Any other client could read each file whose digest it knows.
func WithFiles(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		named := r.Header.Get(bundle.HeaderFiles)
		if named == "" {
			next.ServeHTTP(w, r)
			return
		}
		body, err := bundle.OpenSections(named)
		if err != nil {
			http.Error(w, err.Error(), http.StatusUnprocessableEntity)
			return
		}
		defer body.Close()
		ctx := r.Context()
		if body.Whole != "" {
			ctx = registry.WithFile(ctx, body.Whole)
		}
		r = r.WithContext(ctx)
		r.Body = fileBody{body, ctx}
		r.ContentLength = body.Size
		// The handler must not set read deadlines: they would break the connection, from which nothing is read.
		next.ServeHTTP(struct{ http.ResponseWriter }{w}, r)
	})
}

// A fileBody is a body in files. It returns an error when the client is gone. The client can continue the upload later.
type fileBody struct {
	*bundle.Sections
	ctx context.Context //nolint:containedctx // of the request, which uses the body
}

// Read implements [io.Reader].
func (b fileBody) Read(p []byte) (int, error) {
	if err := b.ctx.Err(); err != nil {
		return 0, err
	}
	return b.Sections.Read(p)
}
