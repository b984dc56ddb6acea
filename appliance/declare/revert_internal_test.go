package declare

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/kube/resource"
	"skerry.dev/skerry/meta"
)

func directoryRequest(docs ...api.Document) api.SyncRequest {
	return api.SyncRequest{Set: directorySet, Prune: true, Documents: append(docs, baseDocument())}
}

func (g *testRegistry) applies(q api.SyncRequest, want error) {
	g.t.Helper()
	if _, err := g.apply(q); !errors.Is(err, want) {
		g.t.Fatalf("the sync returns %v, want %v", err, want)
	}
}

// wantProblem checks that the status has exactly one problem with a text, or none if the text is "".
func (g *testRegistry) wantProblem(text string) {
	g.t.Helper()
	all := append(g.Problems(), g.Syncer.Problems()...)
	if len(all) != min(len(text), 1) || !strings.Contains(fmt.Sprint(all), text) {
		g.t.Errorf("the problems are %v, want %q", all, text)
	}
}

func TestAReturningUserFailsTheSyncUntilSheHasAPassword(t *testing.T) {
	g, ann := newTestRegistry(t), itemKey{resource.UserKind, "ann"}
	files := directoryRequest(testDocument(ann, `"passwordHash":%q`, newHash(ann.kind)))
	g.applies(files, nil)
	g.renewByHand(ann)
	g.applies(directoryRequest(), nil)
	for range 2 {
		if err := g.reload(files).err; !errors.Is(err, errRevoked) || strings.Contains(err.Error(), "--reset") {
			t.Errorf("the reload returns %v", err)
		}
		g.wantProblem("user/ann: spec.passwordHash")
	}
	g.renewByHand(ann)
	g.must(g.reload(files).err)
	g.wantProblem("")
}

func TestAUserWithoutAHashStaysDeletedAfterARevert(t *testing.T) {
	g, ann := newTestRegistry(t), itemKey{resource.UserKind, "ann"}
	files := directoryRequest(testDocument(ann, ""))
	g.applies(files, nil)
	g.deleteByHand(ann)
	g.applies(directoryRequest(), nil)
	g.applies(files, nil)
	g.wantProblem(deletedByHand)
}

func TestAHashFromAPlainApplyCanBeRevoked(t *testing.T) {
	g, ann := newTestRegistry(t), itemKey{resource.UserKind, "ann"}
	g.applies(directoryRequest(testDocument(ann, `"passwordHash":%q`, newHash(ann.kind))), nil)
	next := directoryRequest(testDocument(ann, `"passwordHash":%q`, newHash(ann.kind)))
	g.applies(api.SyncRequest{Documents: next.Documents}, nil)
	g.deleteByHand(ann)
	g.applies(next, errRevoked)
}

func TestADroppedAdministratorIsNamed(t *testing.T) {
	g := newTestRegistry(t)
	files := directoryRequest(testDocument(itemKey{resource.UserKind, "admin"}, `"admin":true`))
	g.applies(files, nil)
	g.applies(directoryRequest(), nil)
	g.wantProblem("user/admin is kept")
	g.applies(files, nil)
	g.wantProblem("")
}

func TestTheFirstStartStopsAPolicyThatAnEarlierReleaseHasKept(t *testing.T) {
	g, files := newTestRegistry(t), directoryRequest(policyDocument("a", 9), policyDocument("c", 9))
	g.applies(directoryRequest(append(files.Documents, policyDocument("b", 1))...), nil)
	g.must(syncedKind.Put(t.Context(), g.Meta, "", directorySet, syncRecord{
		Digest:    digestOf(files),
		LeftAlone: map[string]string{"retentionpolicy/b": "kept: without it, images may be deleted. To delete it, add"},
	}))
	g.must(g.reload(files).err)
	g.wantProblem("cannot delete those tags: c, rule 1. To delete it, add --prune-kind retentionpolicy")
	before := g.entries
	if g.must(g.reload(files).err); g.entries != before {
		t.Error("the second start writes to the log")
	}
}

func TestTheStatusShowsAManualSyncOfOtherFiles(t *testing.T) {
	g, files := newTestRegistry(t), directoryRequest()
	files.PruneKinds = []string{"upstream"}
	g.must(g.reload(files).err)
	g.applies(directoryRequest(), nil)
	g.wantProblem("")
	g.applies(directoryRequest(testDocument(itemKey{resource.UserKind, "ann"}, "")), nil)
	g.wantProblem("not in force")
	g.applies(api.SyncRequest{Set: directorySet, Documents: files.Documents}, nil)
	g.wantProblem("not in force")
	if got := g.reload(files); got.err != nil || got.summary.Changed != 1 {
		t.Errorf("the reload returns %+v, %v", got.summary, got.err)
	}
	g.wantProblem("")
}

func TestATokenWorksWhileItsExpiryChanges(t *testing.T) {
	g, ci, hash := newTestRegistry(t), itemKey{resource.TokenKind, "ci"}, newHash(resource.TokenKind)
	g.must(g.Meta.Founded(t.Context()))
	g.applies(directoryRequest(testDocument(ci, `"secretHash":%q,"expires":"never"`, hash)), nil)
	g.beforeEntry = func() error {
		if _, who := g.login(ci); who == nil {
			t.Error("the token is rejected between two entries of the log")
		}
		return nil
	}
	g.applies(directoryRequest(testDocument(ci, `"secretHash":%q,"expires":"2200-01-01"`, hash)), nil)
	g.beforeEntry = nil
	g.applies(directoryRequest(testDocument(ci, `"secretHash":%q,"expires":"2001-01-01"`, hash)), nil)
	if _, who := g.login(ci); who != nil {
		t.Error("the expired token is accepted")
	}
}

func TestATokenKeepsItsCreatorWhileItsSecretStays(t *testing.T) {
	g := newTestRegistry(t)
	g.must(g.Meta.Founded(t.Context()))
	first, second := newHash(resource.TokenKind), newHash(resource.TokenKind)

	for _, step := range []struct{ by, name, hash, expires, creator string }{
		{"leaver", "ci", first, "2100-01-01", "leaver"},
		{"extender", "ci", first, "2200-01-01", "leaver"},
		{"renamer", "build", first, "2200-01-01", "leaver"},
		{"renewer", "build", second, "2200-01-01", "renewer"},
	} {
		token := testDocument(itemKey{resource.TokenKind, step.name}, `"secretHash":%q,"expires":%q`, step.hash, step.expires)
		r := &syncRun{Syncer: g.Syncer, SyncRequest: directoryRequest(token), actor: auth.UserActor(step.by)}
		r.done = func(api.Applied) {}
		g.must(r.sync(t.Context()))

		stored, err := g.Meta.AccessOf([]meta.Grantee{{Kind: meta.SubjectToken, Name: step.name}})
		g.must(err)
		if len(stored.Tokens) != 1 || stored.Tokens[0].Actor != auth.UserActor(step.creator) {
			t.Errorf("after the %s: got %+v, want a token of the %s", step.by, stored.Tokens, step.creator)
		}
	}
}

func TestACheckoutDuringTheReadMixesNoCommits(t *testing.T) {
	for checkouts, want := range map[int]string{1: "[kind: V1 kind: V1]", 100: "keep changing"} {
		dir, version := t.TempDir(), 0
		checkout := func() error {
			text := fmt.Appendf(nil, "kind: V%d", version)
			return errors.Join(os.WriteFile(filepath.Join(dir, "a.yaml"), text, 0o600),
				os.WriteFile(filepath.Join(dir, "b.yaml"), text, 0o600))
		}
		if err := checkout(); err != nil {
			t.Fatal(err)
		}
		reader := Reader{ReadFile: func(name string) ([]byte, error) {
			text, err := os.ReadFile(name)
			version = min(version+1, checkouts)
			return text, errors.Join(err, checkout())
		}}
		parts, err := reader.Read(dir)
		var texts []string
		for _, part := range parts {
			texts = append(texts, string(part.Text))
		}
		if got := fmt.Sprint(texts, err); !strings.Contains(got, want) {
			t.Errorf("%d checkouts: got %s, want %s", checkouts, got, want)
		}
	}
}

func TestADiffWarnsOfABareNamespaceInAnUnchangedPolicy(t *testing.T) {
	g := newTestRegistry(t)
	files := directoryRequest(testDocument(itemKey{resource.RetentionKind, "builds"},
		`"rules":[{"keep":{"mostRecentlyPushedCount":1},"repositories":["shop"]}]`))
	g.applies(files, nil)
	files.DryRun = true
	all, err := g.apply(files)
	g.must(err)
	if policy := all[len(all)-1]; policy.Drifted() || !strings.Contains(fmt.Sprint(policy.Warnings), "'shop/*'") {
		t.Errorf("got %+v, want a warning without drift", policy)
	}
}

func TestTheImageConfigurationPrecedesUpstreams(t *testing.T) {
	items, err := itemsOf(directoryRequest(
		testDocument(itemKey{resource.UpstreamKind, "up"}, `"registry":"up.test"`),
		testDocument(itemKey{resource.ImageKind, resource.SingleName}, ""),
	))
	if err != nil {
		t.Fatal(err)
	}
	if first := items[0].kind.Name; first != resource.ImageKind {
		t.Errorf("the sync begins with the %s", first)
	}
}
