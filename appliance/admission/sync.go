package admission

import (
	"context"
	"errors"
	"slices"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

// SyncGate puts the gate of the stored Scanner into effect, or ends the gate if there is none. It writes nothing if
// they agree. Any node may call it at any time. It returns [meta.ErrConflict] if the Scanner has changed meanwhile.
func SyncGate(ctx context.Context, store *meta.Store, upstreams Upstreams) error {
	spec, scanner, err := readScanner(store.DB)
	if err != nil {
		return err
	}

	inEffect, err := store.Gate()
	if err == nil && !slices.Equal(inEffect, spec.Gated()) {
		err = store.SetGate(ctx, spec.Gated(), scanner)
	}
	if err != nil {
		return err
	}
	return syncStandInGate(ctx, store, upstreams)
}

// HasDatabase reports whether repo has the scan database of a gate for which imports wait.
func (c *Checker) HasDatabase(repo meta.RepoName) bool {
	spec, _, _ := readScanner(c.db) // the import reports the error
	database, _ := spec.DatabaseTag()
	return spec.Gate != nil && spec.Gate.Pushes && repo == database
}

// readScanner returns the stored Scanner. If there is none, the spec is empty, and the object has only its name.
func readScanner(db *meta.DB) (spec resource.ScannerSpec, stored meta.Resource, err error) {
	stored, err = db.Resource(resource.ScannerKind, "", resource.SingleName)
	if errors.Is(err, meta.ErrNotFound) {
		return spec, meta.Resource{Kind: resource.ScannerKind, Name: resource.SingleName}, nil
	}
	if err == nil {
		spec, err = resource.ReadScanner(stored.Doc)
	}
	return spec, stored, err
}
