package objects_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

func TestAScannerNamesWhatAnOlderNodeLacks(t *testing.T) {
	const (
		pushes = `{"node": "a", "database": "db:2", "gate": {"repositories": ["*"], "failOn": "high", "pushes": true}}`
		ignore = `{"node": "a", "database": "db:2", "ignore": [
			{"id": "noreader", "repositories": ["app"], "reason": "reviewed", "expires": "2999-01-01"},
			{"id": "CVE-2020-1234", "repositories": ["app"], "reason": "reviewed", "expires": "2999-01-01"}]}`
	)
	for _, c := range []struct {
		node     meta.Node
		warnings int
		err      error
	}{
		{meta.Node{Server: "a", Name: "a", Level: 15}, 1, meta.ErrLevel},
		{meta.Node{Server: "a", Name: "a", Level: 16}, 0, nil},
	} {
		n := newNode(t)
		_, err := n.Meta.PutNode(t.Context(), c.node, "")
		n.must(err)
		warnings := strings.Join(n.apply(resource.ScannerKind, "cluster", ignore).Warnings, "\n")
		if strings.Count(warnings, "cannot ignore the gap") != c.warnings {
			t.Errorf("level %d: got %q, want %d warnings of gaps", c.node.Level, warnings, c.warnings)
		}
		for _, dryRun := range []bool{true, false} {
			_, err := n.Apply(t.Context(), []byte(object(resource.ScannerKind, "cluster", pushes)), dryRun)
			if !errors.Is(err, c.err) {
				t.Errorf("level %d, dry run %t: got %v, want %v", c.node.Level, dryRun, err, c.err)
			}
		}
	}
}

func TestAnEntryWithoutAnIDNeedsOnePackageAndNewNodes(t *testing.T) {
	const rest = `"repositories": ["*"], "reason": "headers", "expires": "2999-01-01"`
	for _, c := range []struct {
		level       uint16
		entry, want string
	}{
		{17, `"package": "linux-libc-dev", ` + rest, "<nil>"},
		{16, `"package": "linux-libc-dev", ` + rest, meta.ErrLevel.Error()},
		{17, `"package": "linux-libc-dev"`, "].expires"},
		{17, `"package": "linux-*", ` + rest, "an entry for each package"},
		{17, `"package": " ", ` + rest, "set id, package or both"},
		{17, rest, "set id, package or both"},
	} {
		n := newNode(t)
		_, err := n.Meta.PutNode(t.Context(), meta.Node{Server: "a", Name: "a", Level: c.level}, "")
		n.must(err)
		doc := object(resource.ScannerKind, "cluster", `{"node": "a", "database": "db:2", "ignore": [{`+c.entry+`}]}`)
		for _, dryRun := range []bool{true, false} {
			if _, err := n.Apply(t.Context(), []byte(doc), dryRun); !strings.Contains(fmt.Sprint(err), c.want) {
				t.Errorf("%+v, dry run %t: %v", c, dryRun, err)
			}
		}
	}
}
