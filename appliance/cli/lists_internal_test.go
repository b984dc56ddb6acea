package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"reflect"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/meta"
)

func TestEmptyListsAreNotNull(t *testing.T) {
	type part struct {
		Names []string        `json:"names"`
		Raw   json.RawMessage `json:"raw"`
		Few   []string        `json:"few,omitempty"`
	}
	for _, c := range []struct {
		value any
		want  string
	}{
		{[]meta.TagRule(nil), `[]`},
		{[]meta.TagEvent(nil), `[]`},
		{api.ReloadReport{}, `{"changes":[]}`},
		{part{}, `{"names":[],"raw":null}`},
		{&part{}, `{"names":[],"raw":null}`},
		{map[string]any{"a": []part{{}}, "b": []string(nil), "c": nil}, `{"a":[{"names":[],"raw":null}],"b":[],"c":null}`},
		{json.RawMessage(`{"a":1}`), `{"a":1}`},
		{nil, `null`},
	} {
		if text, err := json.Marshal(withLists(c.value)); err != nil || string(text) != c.want {
			t.Errorf("%T: %s, %v; want %s", c.value, text, err, c.want)
		}
	}
}

// TestWhatIsPrintedHasNamesInLowerCamelCase checks the type of each value that a command passes to show.
func TestWhatIsPrintedHasNamesInLowerCamelCase(t *testing.T) {
	t.Parallel()
	printed := printedTypes(t)
	if len(printed) < 20 {
		t.Fatalf("only %d calls of show were found", len(printed))
	}
	seen := map[types.Type]bool{}
	for at, p := range printed {
		for _, wrong := range misnamed(p, seen) {
			t.Errorf("%s: %s has no name for JSON in lower camel case", at, wrong)
		}
	}
}

// misnamed lists the fields of t and its nested types whose JSON names do not begin with a lower-case letter. It skips
// types with their own marshaler, because those have their own tests.
func misnamed(t types.Type, seen map[types.Type]bool) (wrong []string) {
	if seen[t] {
		return nil
	}
	seen[t] = true
	for _, own := range []string{"MarshalJSON", "MarshalText"} {
		if m, _, _ := types.LookupFieldOrMethod(t, true, nil, own); m != nil {
			return nil
		}
	}
	switch u := t.Underlying().(type) {
	case *types.Pointer:
		return misnamed(u.Elem(), seen)
	case *types.Slice:
		return misnamed(u.Elem(), seen)
	case *types.Array:
		return misnamed(u.Elem(), seen)
	case *types.Map:
		return misnamed(u.Elem(), seen)
	case *types.Struct:
		for i := range u.NumFields() {
			f := u.Field(i)
			name, _, _ := strings.Cut(reflect.StructTag(u.Tag(i)).Get("json"), ",")
			first, _ := utf8.DecodeRuneInString(name)
			if !f.Exported() || name == "-" {
				continue
			}
			if !unicode.IsLower(first) && (name != "" || !f.Embedded()) {
				wrong = append(wrong, fmt.Sprintf("%s.%s", t, f.Name()))
			}
			wrong = append(wrong, misnamed(f.Type(), seen)...)
		}
	}
	return wrong
}

// printedTypes returns the type of each value that is passed to show, by the position of the call.
func printedTypes(t *testing.T) map[string]types.Type {
	t.Helper()
	const format = `{{if .Export}}{{.ImportPath}} {{.Export}}{{end}}`
	list := exec.CommandContext(t.Context(), "go", "list", "-export", "-deps", "-f", format, "./appliance/cli")
	list.Dir, list.Stderr = "../..", t.Output() // in the root, the patterns of packaging/goflags match as in make build
	out, err := list.Output()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	exports := map[string]string{}
	for line := range strings.Lines(string(out)) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		exports[path] = file
	}
	fset, files := token.NewFileSet(), []*ast.File{}
	names, err := os.ReadDir(".")
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range names {
		if strings.HasSuffix(n.Name(), ".go") && !strings.HasSuffix(n.Name(), "_test.go") {
			f, err := parser.ParseFile(fset, n.Name(), nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			files = append(files, f)
		}
	}
	info := &types.Info{Types: map[ast.Expr]types.TypeAndValue{}}
	conf := types.Config{Importer: importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) {
		if exports[path] == "" {
			return nil, errors.New("not a dependency")
		}
		return os.Open(exports[path])
	})}
	if _, err := conf.Check("skerry.dev/skerry/appliance/cli", fset, files, info); err != nil {
		t.Fatal(err)
	}
	printed := map[string]types.Type{}
	for _, f := range files {
		ast.Inspect(f, func(n ast.Node) bool {
			call, is := n.(*ast.CallExpr)
			if is && len(call.Args) == 3 {
				if name, is := call.Fun.(*ast.Ident); is && name.Name == "show" {
					printed[fset.Position(call.Pos()).String()] = info.Types[call.Args[1]].Type
				}
			}
			return true
		})
	}
	return printed
}
