package sites_test

import (
	"testing"

	"skerry.dev/skerry/appliance/sites"
	"skerry.dev/skerry/meta/metatest"
)

func TestAttachmentListsKeepTheirKind(t *testing.T) {
	store := metatest.Open(t)
	if err := sites.NewRevisions(store, "RolloutRevision").Lists.Put(t.Context(), []byte("{}")); err != nil {
		t.Fatal(err)
	}
	if all, err := store.Resources("RolloutRevisionAttachments"); err != nil || len(all) != 1 {
		t.Errorf("%d records (%v), want 1", len(all), err)
	}
}
