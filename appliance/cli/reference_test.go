package cli_test

import (
	"bytes"
	"flag"
	"os"
	"regexp"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/cli"
)

var update = flag.Bool("update", false, "write the table of settings into the documentation")

// The table in the manual must match the settings of the program.
func TestReferenceIsUpToDate(t *testing.T) {
	const (
		file  = "../doc/reference.md"
		begin = "-run Reference -update -->\n"
		end   = "<!-- end of settings -->"
	)
	var stdout, stderr bytes.Buffer
	args := []string{"skerry", "config", "reference", "-o", "markdown"}
	if code := cli.Run(t.Context(), args, &stdout, &stderr); code != 0 {
		t.Fatalf("exit code %d: %s", code, &stderr)
	}
	// The page omits the second and third column, because the flag and the variable follow from the key.
	want := regexp.MustCompile(`(?m)^(\|[^|]+)\|[^|]+\|[^|]+`).ReplaceAllString(stdout.String(), "$1")
	b, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	head, rest, ok := strings.Cut(string(b), begin)
	table, tail, ok2 := strings.Cut(rest, end)
	if !ok || !ok2 {
		t.Fatalf("%s: the markers of the table are gone", file)
	}
	if *update {
		write(t, file, head+begin+want+end+tail)
		return
	}
	if table != want {
		t.Errorf("%s is out of date: go test ./appliance/cli -run Reference -update", file)
	}
}
