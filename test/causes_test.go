package test_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api/problem"
)

// adapter is the one file that may search the messages of Skerry (ADR 308).
const adapter = "appliance/api/problem/frozen.go"

// maySearch lists the functions that search a text, under the reason why they may.
var maySearch = map[string][]string{
	"the text is from another program or a library": {
		"airgap/imageset/chart/process.go:cause", "blobstore/object/gcs/gcs.go:status",
		"blobstore/object/s3/errors.go:loginStatus", "cli/cli.go:onUsageError",
		"cli/nodecmd/nodeconfigjudge.go:judgeDocker", "files/upload.go:sendError", "kube/imagestream/problem.go:tooLarge",
		"kube/imagestream/push.go:fits", "outbound/proxyerror.go:ExplainProxy", "plain/syntax.go:ExplainYAML",
		"plain/syntax.go:UnmarshalJSON", "process/process.go:Run", "remote/ping.go:Ping", "remote/reason.go:explain",
		"remote/temporary.go:isPermanent", "sites/agent/join.go:useToken", "tls/dial.go:explainRefusal",
		"tls/handshake.go:explain", "tls/refusal.go:explain",
	},
	"the pattern is a name, a path, a code or a stored mark, and no sentence": {
		"api/imagesearch.go:ParseImageSearch", "api/outcome/warnings.go:Unfinished", "api/outcome/warnings.go:isUnfinished",
		"cli/mirror.go:mirrorNote", "config/datadir/pinneddir.go:Named",
		"config/datadir/pinneddir.go:NamedError", "config/foreign/foreign.go:row", "console/upstreams.go:mirrorsOf",
		"declare/directory.go:leftSince", "kube/resource/schemaprobe.go:rejects", "registry/withheld.go:servedFor",
		"storage/backup/file.go:SaveArchive",
	},
	"the result only formats a text, for example to avoid a repetition": {
		"api/errors.go:failure", "cli/cmdutil/meter.go:ShowWait", "cli/cmdutil/notrunning.go:notRunning",
		"cli/ldap.go:ldapRows", "console/errors.go:savedNotice", "console/webhooks.go:withWebhookFields",
		"images/edit/source.go:upstreamFailure", "status/retired.go:withRetired",
	},
	"the writer is in the same process, and uses the same constant": {
		"airgap/imageset/join.go:excuseOverrides", "cluster/cause.go:causeOf", "images/edit/copy.go:setTag",
		"images/edit/source.go:refresh",
	},
}

var (
	searchCall = regexp.MustCompile(`^strings\.(Contains|HasPrefix|HasSuffix|Cut\w*|Index|LastIndex|Replace\w*)$`)
	// messageExpression matches Go expressions that hold a message, by the names that the code gives them.
	messageExpression = regexp.MustCompile(`\.Error\(\)|"Warning"|\.(Message|Words|Text|Why|Reason|Problem|What|` +
		`Warning|Error)\b|^(message|words|why|reason|note|warning|problem|advice)$`)
	// phrase matches a literal with two words.
	phrase      = regexp.MustCompile(`"[^"]*[a-z]{2} [a-z]{2}[^"]*"`)
	punctuation = regexp.MustCompile(`^"(\W|\\[nr])*"$`)
)

// searchesText reports whether a node searches a message, searches for a phrase, or compares a message with one.
func searchesText(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.CallExpr:
		name := types.ExprString(n.Fun)
		if name == "strings.NewReplacer" {
			return slices.ContainsFunc(n.Args, func(e ast.Expr) bool { return phrase.MatchString(types.ExprString(e)) })
		}
		if !searchCall.MatchString(name) {
			return false
		}
		text, pattern := types.ExprString(n.Args[0]), types.ExprString(n.Args[1])
		if punctuation.MatchString(pattern) {
			return false
		}
		return messageExpression.MatchString(text) || isSentence(pattern)
	case *ast.BinaryExpr:
		compares := n.Op == token.EQL || n.Op == token.NEQ
		return compares && messageExpression.MatchString(types.ExprString(n.X)) && isSentence(types.ExprString(n.Y))
	}
	return false
}

var sentinelText = regexp.MustCompile(`\b[eE]rr[A-Z]\w*\.Error\(\)`)

// isSentence reports whether an expression has a phrase, or the text of a sentinel error.
func isSentence(expression string) bool {
	return phrase.MatchString(expression) || sentinelText.MatchString(expression)
}

// textSearches returns the functions of the program that search a text, as FILE:FUNCTION.
func textSearches(t *testing.T) map[string]bool {
	t.Helper()
	found := map[string]bool{}
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name := strings.TrimPrefix(filepath.ToSlash(path), "../")
		if d.IsDir() && (name == "test" || name == "packaging" || d.Name() != ".." && d.Name()[0] == '.') {
			return fs.SkipDir
		}
		if !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") || name == adapter {
			return nil
		}

		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, decl := range file.Decls {
			place := strings.TrimPrefix(name, "appliance/")
			if function, is := decl.(*ast.FuncDecl); is {
				place += ":" + function.Name.Name
			}
			for node := range ast.Preorder(decl) {
				if searchesText(node) {
					found[place] = true
				}
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// A better message must not change what Skerry does.
func TestNoCodeSearchesAMessage(t *testing.T) {
	found := textSearches(t)
	for _, places := range maySearch {
		for _, place := range places {
			if !found[place] {
				t.Errorf("%s searches no text; remove it from maySearch", place)
			}
			delete(found, place)
		}
	}
	for _, place := range slices.Sorted(maps.Keys(found)) {
		t.Errorf("%s searches a text; use a sentinel error, a field or a problem.Cause", place)
	}
}

// Programs of release 1.11.0 search for these sentences, and the adapter finds some of them in stored texts.
func TestFrozenSentencesStay(t *testing.T) {
	for _, c := range []struct {
		file, sentence string
		cause          problem.Cause // "" if the adapter does not read the sentence
	}{
		{"appliance/access/authorize.go", `"administer this registry"`, ""},
		{"appliance/access/authorize.go", `%s may not %s"`, ""},
		{"appliance/admission/emptyindex.go", "the repository has none of the images of this index", problem.CauseEmptyIndex},
		{
			"appliance/admission/mover.go",
			"another client has changed the tag while the image was scanned; ", problem.CauseTagOvertaken,
		},
		{"appliance/api/errors.go", `"bad request"`, ""},
		{"appliance/api/errors.go", "this operation; use the skerry program of its version", problem.CauseUnknownOperation},
		{
			"appliance/api/health/service.go",
			"is still verifying its metadata after the start. Deletion waits for the result.", problem.CauseFirstScan,
		},
		{"appliance/api/outcome/warnings.go", `"not finished: "`, ""},
		{"appliance/api/ready.go", "not checked: ", problem.CauseUnchecked},
		{"appliance/api/ready.go", "warning: ", problem.CauseMayFail},
		{"appliance/cli/bundlecmd/ready.go", "left out: ", problem.CauseUnchecked},
		{
			"appliance/cluster/duplicate.go",
			"this node was removed from the cluster: give it a new data directory and join again", problem.CauseNodeRemoved,
		},
		{"appliance/cluster/membership/remove.go", "has the only copy of", problem.CauseOnlyCopy},
		{"appliance/images/webhook/check.go", "cannot connect to the endpoint: ", problem.CauseCheckFailed},
		{"appliance/images/webhook/references.go", "run skerry secret create", problem.CauseNoSecret},
		{"appliance/objects/apply.go", "has resourceVersion %d now", ""},
		{"appliance/registry/origins.go", "its upstream is offline", problem.CauseUpstreamAway},
		{"appliance/registry/origins.go", "its upstream was not asked", problem.CauseUpstreamUnasked},
		{"appliance/status/integrity.go", `"Node " + p.Settings.Node + " "`, ""},
		{"appliance/storage/backup/fork.go", "A copy of this registry has used ", problem.CauseBackupForked},
		{"appliance/teams/member.go", "may not administer this registry", problem.CauseAdminsOnly},
		{"kube/imagestream/problem.go", "every attempt fails", problem.CauseStreamFailing},
		{"kube/imagestream/problem.go", "no image stream can have it", problem.CauseStreamImpossible},
		{"kube/imagestream/problem.go", "the cluster has no namespace", problem.CauseNoNamespace},
		{"kube/imagestream/problem.go", "the image stream has another owner", problem.CauseStreamLocked},
		{
			"kube/imagestream/problem.go",
			"the image stream or the image is too large for the cluster", problem.CauseStreamTooLarge,
		},
		{"tls/conn.go", "this node does not serve this protocol yet; try again", problem.CauseNodeBusy},
		{"tls/conn.go", "this node is closing", problem.CauseNodeBusy},
		{"tls/duplicate.go", "another process runs with the same identity", problem.CauseDuplicateNode},
	} {
		code := joined.ReplaceAllString(filesText(t, c.file), "")
		if !strings.Contains(commentLine.ReplaceAllString(code, ""), c.sentence) {
			t.Errorf("%s no longer has the frozen sentence %q", c.file, c.sentence)
		}
		if c.cause != "" && !c.cause.In(c.sentence) {
			t.Errorf("the adapter does not find %s in %q", c.cause, c.sentence)
		}
	}
}

var commentLine = regexp.MustCompile(`(?m)^\s*//.*$`)
