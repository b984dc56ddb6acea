package test_test

import (
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

var (
	message = regexp.MustCompile("`([^`]+)`")
	joined  = regexp.MustCompile(`" \+\s*"`)
)

// foreign are the messages of the troubleshooting page that other programs print.
var foreign = []string{
	"authorization failed", "x509: certificate signed by unknown authority", "connection refused", "no such host",
	"server gave HTTP response to HTTPS client", "read-only file system", "Retry-After",
	"returned 429 Too Many Requests", "not authorized to request tokens for this audience", "is forbidden", "config.json",
	"x509: certificate has expired or is not yet valid", "certificate relies on legacy Common Name field",
	"incompatible key usage", "input/output error", "externalAccountRequired", "no basic auth credentials",
	"toomanyrequests", "unauthorized",
}

// statusLine matches a status of HTTP as clients print it.
var statusLine = regexp.MustCompile(`^([45]\d\d) \(?([A-Za-z ]+)\)?$`)

// A message is found on the troubleshooting page only if the page has it as the program prints it.
func TestTroubleshootingHasMessagesAsTheyArePrinted(t *testing.T) {
	page, err := os.ReadFile("../appliance/doc/troubleshooting.md")
	if err != nil {
		t.Fatal(err)
	}
	code := printed(t)
	for line := range strings.Lines(string(page)) {
		cell, _, _ := strings.Cut(strings.TrimPrefix(line, "| "), " | ")
		if cell == line {
			continue
		}
		for _, m := range message.FindAllStringSubmatch(cell, -1) {
			if isStatus(m[1]) {
				continue
			}
			for part := range strings.SplitSeq(m[1], "…") {
				if !slices.Contains(foreign, m[1]) && !strings.Contains(code, strings.TrimSpace(part)) {
					t.Errorf("the program does not print %q", m[1])
				}
			}
		}
	}
	rules, err := os.ReadFile("../packaging/prometheus/skerry.rules.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range regexp.MustCompile(`alert: (\w+)`).FindAllStringSubmatch(string(rules), -1) {
		if !strings.Contains(string(page), "`"+m[1]+"`") {
			t.Errorf("the alert %s is missing", m[1])
		}
	}
}

func isStatus(text string) bool {
	m := statusLine.FindStringSubmatch(text)
	if m == nil {
		return false
	}
	code, _ := strconv.Atoi(m[1]) // three digits
	return http.StatusText(code) == m[2]
}

// The manual lists each file of a data directory, so that an operator knows what its loss costs.
func TestTheManualHasEachFileOfADataDirectory(t *testing.T) {
	page, err := os.ReadFile("../appliance/doc/disk.md")
	code, err2 := os.ReadFile("../appliance/config/datadir/datadir.go")
	if err := errors.Join(err, err2); err != nil {
		t.Fatal(err)
	}
	names := regexp.MustCompile(`(?m)^\t\w+ += "(.+)" +//`).FindAllSubmatch(code, -1)
	if len(names) < 10 {
		t.Fatalf("only %d names were found", len(names))
	}
	for _, m := range names {
		if !regexp.MustCompile("(?m)^\\|[^|]*`" + string(m[1]) + "[`/]").Match(page) {
			t.Errorf("disk.md lacks %s", m[1])
		}
	}
}

// printed returns the program's code, with strings in one piece, and the alert rules.
func printed(t *testing.T) string {
	t.Helper()
	var all strings.Builder
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && (d.Name() == "test" || strings.HasPrefix(d.Name(), ".") && d.Name() != "..") {
			return fs.SkipDir
		}
		code := strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go")
		if !code && filepath.Base(path) != "skerry.rules.yaml" {
			return nil
		}
		text, err := os.ReadFile(path)
		all.Write(joined.ReplaceAll(text, nil))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all.String()
}
