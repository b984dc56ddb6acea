package patch

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"

	"skerry.dev/skerry/appliance/plain"
)

const (
	// itemsMax limits each list and mapping in a patch, and so the operations of a JSON patch. Kubernetes allows as many.
	itemsMax = 10_000
	// depthMax is lower than for documents, because the library copies a value once for each of its levels.
	depthMax     = 20
	copyBytesMax = 1 << 20
)

// limitCopies sets the limit of the library, which has only one for the whole process.
//
//nolint:gochecknoglobals // runs once, and then it is a constant
var limitCopies = sync.OnceValue(func() int {
	jsonpatch.AccumulatedCopySizeLimit = copyBytesMax
	return copyBytesMax
})

// A Func returns a document with the changes of a patch. It returns [plain.ErrLimit] if the patch copies too much.
type Func func(doc []byte) ([]byte, error)

// Merge reads a merge patch. It returns [plain.ErrLimit] if the patch is past a limit.
func Merge(text []byte) (Func, error) { return With(text, jsonpatch.MergePatch) }

// With is [Merge] for a format of patches that another function knows, such as the strategic merge patches of
// Kubernetes.
func With(text []byte, merge func(doc, patch []byte) ([]byte, error)) (Func, error) {
	if err := Check(text); err != nil {
		return nil, err
	}
	return guarded(func(doc []byte) ([]byte, error) { return merge(doc, text) }), nil
}

// JSON reads a JSON patch. It returns [plain.ErrLimit] if the patch is past a limit.
func JSON(text []byte) (Func, error) {
	if err := Check(text); err != nil {
		return nil, err
	}
	steps, err := jsonpatch.DecodePatch(text)
	if err != nil {
		return nil, err
	}
	deeper := 0
	for _, step := range steps {
		from, err := step.From()
		to, _ := step.Path()
		if err == nil { // Apply reports a missing path
			deeper += max(0, strings.Count(to, "/")-strings.Count(from, "/"))
		}
	}
	if deeper > plain.DepthMax {
		return nil, plain.Limitf("the patch moves and copies values deeper than the limit of %d levels, all steps together",
			plain.DepthMax)
	}
	most := limitCopies()
	return guarded(func(doc []byte) ([]byte, error) {
		patched, err := steps.Apply(doc)
		if errors.As(err, new(*jsonpatch.AccumulatedCopySizeError)) {
			return nil, plain.Limitf("the patch copies more than the limit of %s", plain.Bytes(most))
		}
		return patched, err
	}), nil
}

// guarded turns a panic of f into an error. The libraries panic for some wrong patches, and f changes no state.
func guarded(f Func) Func {
	return func(doc []byte) (patched []byte, err error) {
		defer func() {
			if recover() != nil {
				patched = nil
				err = errors.New("a value in the patch is missing, or has a wrong type")
			}
		}()
		return f(doc)
	}
}

// Check returns [plain.ErrLimit] if a patch of any format has too many entries, too many levels or too long a list. It
// leaves mistakes of syntax to the reader of the format.
func Check(text []byte) error {
	if err := plain.CheckJSON(text); err != nil {
		return fmt.Errorf("in the patch, %w", err)
	}
	var tree any
	_ = json.Unmarshal(text, &tree) // without valid syntax, the tree stays empty
	return checkValue(tree, 0)
}

func checkValue(value any, depth int) error {
	if depth > depthMax {
		return plain.Limitf("the patch is nested deeper than the limit of %d levels", depthMax)
	}
	items, _ := value.([]any)
	if fields, is := value.(map[string]any); is {
		items = slices.Collect(maps.Values(fields))
	}
	if len(items) > itemsMax {
		return plain.Limitf("a list or mapping in the patch has %d items, and the limit is %d", len(items), itemsMax)
	}
	for _, item := range items {
		if err := checkValue(item, depth+1); err != nil {
			return err
		}
	}
	return nil
}
