package api

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"

	"skerry.dev/skerry/meta"
)

// encodeResponse writes v as JSON. Reports that can list every image are encoded item by item, because package json
// would need several times their text in memory.
func encodeResponse(w io.Writer, v any) error {
	switch report := v.(type) {
	case RetentionReport:
		return encodeInParts(w, &report, takeList("images", &report.Images))
	case meta.PruneReport:
		return encodeInParts(w, &report, takeList("revisions", &report.Revisions), takeList("manifests", &report.Manifests))
	default:
		return json.NewEncoder(w).Encode(v)
	}
}

// A takenList has the items of a field that was emptied.
type takenList struct {
	key    string
	length int
	item   func(int) any
}

// takeList empties a field, which must not have the option omitempty.
func takeList[T any](key string, field *[]T) takenList {
	items := *field
	*field = items[:0]
	return takenList{key, len(items), func(i int) any { return &items[i] }}
}

// encodeInParts encodes v, and inserts the items of lists, which must be in the order of their fields.
func encodeInParts(w io.Writer, v any, lists ...takenList) error {
	rest, err := json.Marshal(v)
	if err != nil {
		return err
	}

	out := bufio.NewWriterSize(w, 64<<10) // Flush returns the errors of all writes
	for _, list := range lists {
		if list.length == 0 {
			continue
		}
		opening := fmt.Appendf(nil, "%q:[", list.key)
		before, after, found := bytes.Cut(rest, opening)
		if !found {
			return fmt.Errorf("encode %T: it has no list %s", v, list.key)
		}
		_, _ = fmt.Fprintf(out, "%s%s", before, opening)
		rest = after

		for i := range list.length {
			text, err := json.Marshal(list.item(i))
			if err != nil {
				return err
			}
			if i > 0 {
				_ = out.WriteByte(',')
			}
			_, _ = out.Write(text)
		}
	}
	_, _ = fmt.Fprintf(out, "%s\n", rest)
	return out.Flush()
}
