package cli_test

import (
	"io/fs"
	"os"
	"strings"

	"github.com/rogpeppe/go-internal/testscript"

	"skerry.dev/skerry/appliance/doc"
)

// guide writes the code block of the manual that has a text into a file: guide PAGE TEXT FILE
func guide(ts *testscript.TestScript, _ bool, args []string) {
	page, err := fs.ReadFile(doc.Files, args[0])
	ts.Check(err)
	for block := range strings.SplitSeq(string(page), "\n\n") {
		if strings.HasPrefix(block, "    ") && strings.Contains(block, args[1]) {
			ts.Check(os.WriteFile(ts.MkAbs(args[2]), []byte(strings.ReplaceAll("\n"+block, "\n    ", "\n")), 0o600))
			return
		}
	}
	ts.Fatalf("%s has no block with %q", args[0], args[1])
}
