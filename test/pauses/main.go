// Command pauses writes an overlay for go build that adds random pauses to the sources of the product (ADR 305).
//
//	pauses DIR
//
// It must run in the root of the module, and writes DIR/overlay.json. The pauses stand at the start of each goroutine
// that is a function literal, before each lock, and before each write of the log. No line changes its number.
package main

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// importPause follows the name of the package, on the same line.
const importPause = `; import stresspause "skerry.dev/skerry/test/pauses/pause"`

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: pauses DIR")
		os.Exit(2)
	}
	if err := writeOverlay(os.Args[1], "appliance", "blobstore", "kube", "meta", "raft", "tls"); err != nil {
		fmt.Fprintln(os.Stderr, "pauses:", err)
		os.Exit(1)
	}
}

// writeOverlay writes the changed files of the roots into dir, and the list of these files.
func writeOverlay(dir string, roots ...string) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return err
	}

	replace := map[string]string{}
	visit := func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !isSource(path) {
			return err
		}
		changed, err := addPauses(path)
		if err != nil || changed == nil {
			return err
		}
		replace[path] = filepath.Join(dir, strings.ReplaceAll(path, "/", "_")+".txt") // no package for go list
		return os.WriteFile(replace[path], changed, 0o600)
	}
	for _, root := range roots {
		if err := filepath.WalkDir(root, visit); err != nil {
			return err
		}
	}

	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "overlay.json"), overlay, 0o600)
}

func isSource(path string) bool {
	return strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go") && !strings.Contains(path, "/testdata/")
}

// addPauses returns the source of a file with pauses, or nil if the file has no place for one.
func addPauses(path string) ([]byte, error) {
	source, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	file, err := parser.ParseFile(token.NewFileSet(), path, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}

	var offsets []int
	for node := range ast.Preorder(file) {
		if at := pausePosition(node); at.IsValid() {
			offsets = append(offsets, int(at-file.FileStart))
		}
	}
	if len(offsets) == 0 {
		return nil, nil
	}

	slices.Sort(offsets)
	for i, offset := range slices.Backward(offsets) {
		place := crc32.ChecksumIEEE(fmt.Appendf(nil, "%s %d", path, i))
		source = slices.Insert(source, offset, fmt.Appendf(nil, "stresspause.At(%d); ", place)...)
	}
	return slices.Insert(source, int(file.Name.End()-file.FileStart), []byte(importPause)...), nil
}

// pausePosition returns the position of the pause for a node, or [token.NoPos].
func pausePosition(node ast.Node) token.Pos {
	switch node := node.(type) {
	case *ast.GoStmt:
		return bodyStart(node.Call.Fun)
	case *ast.CallExpr:
		if methodName(node) == "Go" && len(node.Args) == 1 {
			return bodyStart(node.Args[0])
		}
	case *ast.ExprStmt:
		if name := methodName(node.X); name == "Lock" || name == "RLock" {
			return node.Pos()
		}
	case *ast.FuncDecl:
		if name := node.Name.Name; name == "Propose" || name == "StoreLogs" {
			return node.Body.Lbrace + 1
		}
	}
	return token.NoPos
}

// bodyStart returns the position after the brace of a function literal, or [token.NoPos] for another expression.
func bodyStart(e ast.Expr) token.Pos {
	if literal, is := e.(*ast.FuncLit); is {
		return literal.Body.Lbrace + 1
	}
	return token.NoPos
}

// methodName returns M for a call x.M(…), and "" for another expression.
func methodName(e ast.Expr) string {
	if call, is := e.(*ast.CallExpr); is {
		if method, is := call.Fun.(*ast.SelectorExpr); is {
			return method.Sel.Name
		}
	}
	return ""
}
