package console_test

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"skerry.dev/skerry/meta"
)

func TestAPageCatchesUpOnceWithTheLeader(t *testing.T) {
	w, calls := newWorld(t), 0
	w.push("web/shop", "1", "text")
	b := w.browser().signIn("ann", w.account("ann", false))
	want := func(path string, status int, part string, wantCalls int) {
		t.Helper()
		calls = 0
		w.restart()
		if got, text, _ := b.get(path); got != status || !strings.Contains(text, part) || calls != wantCalls {
			t.Errorf("%s: %d after %d calls, want %d with %q after %d", path, got, calls, status, part, wantCalls)
		}
	}
	w.catchUp = func(context.Context) (bool, error) {
		calls++
		return false, context.DeadlineExceeded
	}
	want("/console/signin", http.StatusOK, "Sign in", 0)
	want("/console/images/web/shop", http.StatusServiceUnavailable, "behind the other nodes", 1)

	w.catchUp = func(ctx context.Context) (bool, error) {
		calls++
		role := meta.Binding{Role: "registry-editor", Kind: meta.SubjectUser, Subject: "ann", On: "web"}
		return false, w.store.Grant(ctx, role, "")
	}
	want("/console/images/web/shop", http.StatusOK, "/-/delete", 1)
}
