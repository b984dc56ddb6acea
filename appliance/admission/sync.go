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
func SyncGate(ctx context.Context, store *meta.Store) error {
	var spec resource.ScannerSpec
	scanner, err := store.Resource(resource.ScannerKind, "", resource.SingleName)
	if err == nil {
		spec, err = resource.ReadScanner(scanner.Doc)
	} else if errors.Is(err, meta.ErrNotFound) {
		scanner, err = meta.Resource{Kind: resource.ScannerKind, Name: resource.SingleName}, nil
	}
	if err != nil {
		return err
	}
	inEffect, err := store.Gate()
	if err != nil || slices.Equal(inEffect, spec.Gated()) {
		return err
	}
	return store.SetGate(ctx, spec.Gated(), scanner)
}
