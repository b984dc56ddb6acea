package auth_test

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"testing"
	"time"

	"skerry.dev/skerry/meta"
)

func (r *records) InitSecret(ctx context.Context, name string, value []byte) ([]byte, error) {
	if r.stuck {
		return nil, meta.ErrUnavailable
	}
	return r.Store.InitSecret(ctx, name, value)
}

// codeFor returns a code whose verifier is "verifier".
func (w *world) codeFor(login string) string {
	w.t.Helper()
	sum := sha256.Sum256([]byte("verifier"))
	code, err := w.LoginCode(request(login), base64.RawURLEncoding.EncodeToString(sum[:]))
	w.must(err)
	return code
}

func (w *world) redeems(code, verifier string, want bool) {
	w.t.Helper()
	if _, _, err := w.Redeem(w.t.Context(), code, verifier); (err == nil) != want {
		w.t.Errorf("got %v, want a token: %t", err, want)
	}
}

func TestACodeWorksOnce(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	r, login := w.withRecords(), basic("ann", w.made("ann"))
	code := w.codeFor(login)
	w.redeems(code, "stolen", false)
	w.redeems(code, "verifier", true)
	w.redeems(code, "verifier", false)
	w.restart() // like another node, it has only the metadata
	w.redeems(code+"\n", "verifier", false)

	r.stuck, code = true, w.codeFor(login)
	w.redeems(code, "verifier", true)
	w.redeems(code, "verifier", false)
}

func TestACodeFromAClockThatWasAheadIsRejected(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	login := basic("ann", w.made("ann"))
	w.pass(2 * time.Hour)
	code := w.codeFor(login)
	w.pass(-2 * time.Hour)
	w.redeems(code, "verifier", false)
	w.redeems(w.codeFor(login), "verifier", true)
}

// crowded adds names to the list of the records of used codes.
type crowded struct {
	*records
	more []string
}

func (c crowded) Secrets(prefix string) ([]string, error) {
	names, err := c.records.Secrets(prefix)
	return append(names, c.more...), err
}

func TestTheRecordsOfUsedCodesAreBounded(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	r, login := w.withRecords(), basic("ann", w.made("ann"))
	after := func(d time.Duration, want int) (code string) {
		t.Helper()
		w.pass(d)
		code = w.codeFor(login)
		w.redeems(code, "verifier", true)
		if names, err := w.store.Secrets("usedcode/"); len(names) != want {
			t.Errorf("after %s: records %q, %v; want %d", d, names, err, want)
		}
		return code
	}
	after(0, 1)
	after(2*time.Minute, 2)
	after(10*time.Minute, 1)
	saved := after(-24*time.Hour, 1)

	full := crowded{records: r}
	for i := range 999 {
		full.more = append(full.more, fmt.Sprintf("usedcode/%d/%d", w.now().Unix(), i))
	}
	w.cfg.Records = full
	w.restart()
	w.redeems(after(0, 1), "verifier", false)
	w.redeems(saved, "verifier", false)
}
