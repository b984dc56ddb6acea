package api

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"skerry.dev/skerry/appliance/api/outcome"
	"skerry.dev/skerry/appliance/plain"
)

const (
	syncPath   = Prefix + "/objects/sync"
	exportPath = Prefix + "/objects/export"

	// SyncBytesMax limits all documents of a [SyncRequest] together.
	SyncBytesMax = 32 << 20
)

// A SyncOperator works with many objects and views at once.
type SyncOperator interface {
	// Sync validates all documents, and then stores them. It calls done for each object. After an error, the same request
	// does the rest.
	Sync(r *http.Request, q SyncRequest, actor string, done func(Applied)) error
	// Export returns all objects and views in a form that another registry can apply.
	Export(ctx context.Context, q ExportRequest, actor string) (Export, error)
}

// A SyncRequest has the objects of some files.
type SyncRequest struct {
	Documents []Document `json:"documents"` // the objects, at most 32 MiB together
	// Set is the set that the objects belong to. If it is empty, the request replaces the objects as [ApplyRequest] does.
	Set        string   `json:"set,omitempty"`
	Prune      bool     `json:"prune,omitempty"`      // delete the other members of the set
	PruneKinds []string `json:"pruneKinds,omitempty"` // kinds that may be deleted in addition to the default ones
	Reset      bool     `json:"reset,omitempty"`      // end the overrides that commands have made
	Delete     bool     `json:"delete,omitempty"`     // delete the objects instead of storing them
	DryRun     bool     `json:"dryRun,omitempty"`     // report the changes, but store nothing
	Adopt      bool     `json:"adopt,omitempty"`      // take objects from other sets, with their overrides
	// EmptyDirectories may stand for objects that were not read. If there are any, pruning deletes nothing.
	EmptyDirectories []string `json:"emptyDirectories,omitempty"`
}

// A Document is one object of a file.
type Document struct {
	Place  string          `json:"place"`  // the file and the line, for errors
	Object json.RawMessage `json:"object"` // the configuration object
}

// These are the values of [Applied].Result. Only a [SyncRequest] has the last four.
const (
	ResultCreated    = "created"
	ResultConfigured = "configured"
	ResultUnchanged  = "unchanged"
	ResultDeleted    = "deleted"
	ResultAbsent     = "absent"  // the object does not exist, and is not created
	ResultKept       = "kept"    // a guard prevents the deletion
	ResultSkipped    = "skipped" // a Kubernetes cluster owns the object
)

// Incomplete reports whether a sync has left the object alone although the request asked for a change.
func (a Applied) Incomplete() bool { return a.Result == ResultKept || a.Result == ResultSkipped }

// Drifted reports whether the object differed from its document before the sync.
func (a Applied) Drifted() bool {
	return a.Result != ResultUnchanged && a.Result != ResultAbsent || len(a.Overrides) > 0
}

// A SyncSummary counts the results of a sync of objects-dir.
type SyncSummary struct {
	Changed  int `json:"changed"`  // the number of objects that the sync has changed
	Withheld int `json:"withheld"` // the number of objects not pruned, because a subdirectory is empty
}

// An ExportRequest asks for all objects and views.
type ExportRequest struct {
	ShowSecrets bool `json:"showSecrets,omitempty"` // include the secret values
}

// An Export is the result of an [ExportRequest].
type Export struct {
	Items   []json.RawMessage `json:"items"`             // the objects, sorted by kind and name
	Omitted []string          `json:"omitted,omitempty"` // sentences about access rules that no object can express
}

func (h *handler) syncRoutes() []route {
	streamed := bodiesOf[SyncRequest, event](contentLines)
	return []route{
		h.forAdmins("POST "+syncPath, "Apply, compare or delete many objects", operation{streamed, h.sync}),
		h.forAdmins("POST "+exportPath, "Export all objects, users, tokens and roles",
			answer(func(r *http.Request, actor string, q ExportRequest) (Export, error) {
				outcome.Of(r.Context()).Object = either(q.ShowSecrets, "all objects, with secrets", "all objects")
				return h.Operator.Export(r.Context(), q, actor)
			})),
	}
}

// sync does not use readJSON, because its limits are those of one object. The operator applies them to each document.
func (h *handler) sync(w http.ResponseWriter, r *http.Request, actor string) error {
	var q SyncRequest
	body, err := plain.ReadAll(r.Body, "the body", 2*SyncBytesMax) // the rest is for the places
	if err != nil {
		return fmt.Errorf("%w: %w", errBadRequest, err)
	}
	if err := decodeAll(body, &q); err != nil {
		return err
	}
	ended := outcome.Of(r.Context())
	ended.DryRun = q.DryRun
	if q.Set != "" {
		ended.Object = "set/" + q.Set
	}
	h.stream(r.Context(), w, func(send func(event)) error {
		return h.Operator.Sync(r, q, actor, func(a Applied) { send(event{Applied: &a}) })
	})
	return nil
}

// Sync is [SyncOperator.Sync]. With an error, it returns the objects that were done before.
func (c *Client) Sync(ctx context.Context, q SyncRequest) (all []Applied, err error) {
	err = c.stream(ctx, syncPath, q, func(e event) {
		if e.Applied != nil {
			all = append(all, *e.Applied)
		}
	})
	return all, err
}

// Export is [SyncOperator.Export].
func (c *Client) Export(ctx context.Context, q ExportRequest) (Export, error) {
	return fetch[Export](ctx, c, http.MethodPost, exportPath, q)
}
