package api

import (
	"bytes"
	"encoding/json"
	"slices"
	"testing"

	"skerry.dev/skerry/meta"
)

// A pieceWriter records the size of its largest write.
type pieceWriter struct {
	bytes.Buffer
	largest int
}

func (w *pieceWriter) Write(p []byte) (int, error) {
	w.largest = max(w.largest, len(p))
	return w.Buffer.Write(p)
}

func TestLargeReportsAreTheSameJSONInSmallPieces(t *testing.T) {
	tags := slices.Repeat([]RetainedTag{{Tag: "a", Reason: "<"}, {Tag: "b"}}, 1000)
	items := slices.Repeat([]meta.PrunedItem{{Why: `"manifests":[`}, {Tag: "b"}}, 1000)
	for i, report := range []any{
		RetentionReport{},
		RetentionReport{Images: tags[:0]},
		RetentionReport{Images: tags, Warning: `"images":[`},
		RetentionReport{Images: tags[:1], Untagged: tags},
		meta.PruneReport{Manifests: items},
		meta.PruneReport{Revisions: items, Manifests: items[:1], FreedBytes: 1},
	} {
		var got pieceWriter
		if err := encodeResponse(&got, report); err != nil {
			t.Fatal(err)
		}
		want, err := json.Marshal(report)
		if err != nil {
			t.Fatal(err)
		}

		if got.String() != string(want)+"\n" || got.largest > 64<<10 {
			t.Errorf("report %d is %.200s, in pieces of %d bytes; want %.200s", i, &got, got.largest, want)
		}
	}
}
