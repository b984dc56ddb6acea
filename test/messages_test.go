package test_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	codeSpan = regexp.MustCompile("`([^`]+)`")
	joined   = regexp.MustCompile(`" ?\+\s*"`)

	// errorHeading matches a heading that quotes an error. The group omits an HTTP status or an error code.
	errorHeading = regexp.MustCompile(`(?m)^### (?:\d{3} [A-Z][\w ]+: |\d{3} |denied: |unauthorized: )?([a-z].+)$`)
	shellCommand = regexp.MustCompile(`^(skerry|systemctl|journalctl|kubectl|docker|podman|helm|du) `)
)

// foreign are the quoted messages that other programs print.
var foreign = []string{
	"x509: certificate signed by unknown authority", "x509: certificate is valid for …, not …",
	"x509: certificate has expired or is not yet valid", "certificate relies on legacy Common Name field",
	"incompatible key usage", "http: server gave HTTP response to HTTPS client", "connection refused, no such host",
	"no basic auth credentials", "invalid username/password", "currently logged in, auth file contains an Identity token",
	"Failed to pull image", "not authorized to request tokens for this audience", "manifest unknown, not found",
	"toomanyrequests: 429 Too Many Requests", "returned 429 Too Many Requests",
	"i/o timeout, context deadline exceeded", "Client.Timeout exceeded while awaiting headers", "address already in use",
	"no matching manifest for … in the manifest list entries", "exec format error", "not a valid chart repository",
	"short-name … did not resolve to an alias", "blob upload unknown",
	"invalid reference format, invalid repository name", "unexpected EOF, connection reset by peer",
}

// An operator finds a message in the manual only if the manual has it as the program prints it.
func TestTroubleshootingHasMessagesAsTheyArePrinted(t *testing.T) {
	code := printed(t)
	for _, name := range []string{"troubleshooting.md", "node-repair.md", "cluster-repair.md"} {
		messages := quotedMessages(filesText(t, "appliance/doc/"+name))
		if len(messages) == 0 {
			t.Errorf("%s quotes no messages", name)
		}
		for _, message := range messages {
			for part := range strings.SplitSeq(message, "…") {
				if !slices.Contains(foreign, message) && !strings.Contains(code, strings.TrimSpace(part)) {
					t.Errorf("%s: the program does not print %q", name, message)
				}
			}
		}
	}
}

// quotedMessages returns the errors in a page's headings, and its code spans of three or more words, except commands.
func quotedMessages(page string) (all []string) {
	for _, m := range errorHeading.FindAllStringSubmatch(page, -1) {
		all = append(all, m[1])
	}
	for _, m := range codeSpan.FindAllStringSubmatch(page, -1) {
		if len(strings.Fields(m[1])) >= 3 && !shellCommand.MatchString(m[1]) {
			all = append(all, m[1])
		}
	}
	return all
}

// printed returns the program's code, with strings in one piece.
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
		if !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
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
