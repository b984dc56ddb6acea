package meta_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/meta/metatest"
)

// everyGateCommand passes all manifests, and lets so many new ones fail with the longest text.
func (w *world) everyGateCommand(failures int) {
	ctx := w.t.Context()
	w.must(w.SetGate(ctx, []string{"*"}, meta.Resource{}))
	var all []meta.Verdict
	for n := range failures {
		d := w.push(manifest("gated", fmt.Sprint("gated", n), nil))
		all = append(all, meta.Verdict{Repo: "gated", Digest: d, Failure: strings.Repeat("x", meta.FailureMax)})
	}
	w.must(w.SetVerdicts(ctx, all))
}

func (w *world) wantUnpassed(want string) {
	w.t.Helper()
	all, err := w.Unpassed()
	w.must(err)
	var got []string
	for _, u := range all {
		m, err := w.Manifest(u.Repo, u.Digest)
		if err != nil || !m.Unpassed || m.Failure != u.Failure {
			w.t.Errorf("the list has %+v, but a pull reads %+v (%v)", u, m, err)
		}
		got = append(got, fmt.Sprint(u.Repo, "=", u.Failure))
	}
	if strings.Join(got, " ") != want {
		w.t.Errorf("got %q, want %q", got, want)
	}
}

func TestAPassLastsAsLongAsItsManifest(t *testing.T) {
	w, ctx := upgradedWorld(t, 14), t.Context()
	w.must(w.SetGate(ctx, []string{"prod/*"}, meta.Resource{}))
	w.push(manifest("prod/other", "app", nil))
	d := w.push(manifest("prod/app", "app", nil))
	w.must(w.SetVerdicts(ctx, []meta.Verdict{
		{Repo: "prod/app", Digest: w.push(manifest("prod/app", "stays", nil))},
		{Repo: "prod/app", Digest: d, Failure: "CVE-1"},
		{Repo: "prod/gone", Digest: d},
	}))
	w.must(w.SetGate(ctx, []string{"*"}, meta.Resource{})) // a wider pattern passes nothing that was covered
	w.wantUnpassed("prod/other= prod/app=CVE-1")

	w.must(w.SetVerdicts(ctx, []meta.Verdict{{Repo: "prod/app", Digest: d}}))
	w.must(w.SetVerdicts(ctx, []meta.Verdict{{Repo: "prod/app", Digest: d, Failure: "CVE-2"}}))
	w.must(w.DeleteManifest(ctx, "prod/app", d, ""))
	_, err := w.UndeleteManifest(ctx, "prod/app", d, "")
	w.must(err)
	w.wantUnpassed("prod/other=")

	w.must(w.DeleteManifest(ctx, "prod/app", d, ""))
	w.collectNow(meta.Collect{})
	w.push(manifest("prod/app", "app", nil))
	w.wantUnpassed("prod/other= prod/app=")
}

func TestAGateFromAnOutdatedObjectIsRefused(t *testing.T) {
	w, ctx := upgradedWorld(t, 14), t.Context()
	absent := meta.Resource{Kind: "Scanner", Name: "cluster"}
	old, err := w.PutResource(ctx, absent)
	w.must(err)
	current, err := w.PutResource(ctx, absent)
	w.must(err)
	w.must(w.SetGate(ctx, []string{"prod/*"}, current))
	w.wants(w.SetGate(ctx, nil, old), meta.ErrConflict)
	w.wants(w.SetGate(ctx, nil, absent), meta.ErrConflict)
	w.wants(w.SetGate(ctx, []string{"a\x00*"}, current), meta.ErrName)
}

func TestANewGatePassesWhatArrivesBetweenItsCommands(t *testing.T) {
	pusher, pushed := metatest.Open(t), 0
	push := func(ctx context.Context, repo meta.RepoName) error {
		pushed++
		return pusher.PutManifest(ctx, manifest(repo, fmt.Sprint(pushed), nil))
	}
	for n := range 2500 {
		if err := push(t.Context(), repoName(n%2)); err != nil {
			t.Fatal(err)
		}
	}
	log := &metatest.Log{DB: pusher.DB, Before: func(ctx context.Context) error { return push(ctx, repoName(0)) }}
	s := meta.NewStore(pusher.DB, log, meta.StoreConfig{})
	if err := s.SetGate(t.Context(), []string{"*"}, meta.Resource{}); err != nil || pushed != 2504 {
		t.Fatalf("got %v after %d commands, want 4", err, pushed-2500)
	}
	if err := push(t.Context(), "later"); err != nil {
		t.Fatal(err)
	}
	if all, err := s.Unpassed(); err != nil || len(all) != 1 || all[0].Repo != "later" {
		t.Errorf("got %v (%v), want only the later image", all, err)
	}
}

func TestAFailureOutlastsAPauseOfTheGate(t *testing.T) {
	w, ctx := upgradedWorld(t, meta.BaseLevel), t.Context()
	w.must(w.SetGate(ctx, []string{"prod/*"}, meta.Resource{}))
	if last := meta.CommandName(w.log[len(w.log)-1]); last != "SetGate" {
		t.Errorf("a new gate has used %s, which prevents a rollback", last)
	}
	d := w.push(manifest("prod/app", "bad", nil))
	w.must(w.SetVerdicts(ctx, []meta.Verdict{{Repo: "prod/app", Digest: d, Failure: "CVE-1"}}))

	w.must(w.SetGate(ctx, nil, meta.Resource{}))
	w.push(manifest("prod/app", "pushed meanwhile", nil))
	w.must(w.SetGate(ctx, []string{"prod/*"}, meta.Resource{}))
	w.wantUnpassed("prod/app=CVE-1")
}
