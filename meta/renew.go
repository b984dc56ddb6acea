package meta

import (
	"context"
	"fmt"
)

// RenewTouched renews the leases of blobs that clients have learned of through this store, if the blob or one of its
// links is unneeded; see [Store.Touch]. Collect does this for its own node, but it does not know what clients learned
// from other nodes. So every other node must call RenewTouched before a collection begins. If nothing was touched, the
// call is cheap.
func (s *Store) RenewTouched(ctx context.Context) error {
	if !s.collecting.TryLock() {
		return nil // the running collection renews them
	}
	defer s.collecting.Unlock()
	if s.touched.none() {
		return nil
	}
	s.touched.beginRun()
	run := gcRun{store: s, report: CollectReport{DryRun: true}}
	err := run.dryRun(ctx)
	if err == nil {
		err = run.renewLeases(ctx)
	}
	if err != nil {
		return fmt.Errorf("renew leases of touched blobs: %w", err)
	}
	s.touched.done()
	return nil
}
