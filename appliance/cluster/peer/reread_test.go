package peer_test

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"sync"
	"testing"

	"skerry.dev/skerry/appliance/cluster/peer"
)

// A secretFile is a cluster secret that the operator can replace. It also keeps the audit records.
type secretFile struct {
	mu            sync.Mutex
	content, read peer.Secret
	revoked       string
	records       []peer.JoinRecord
}

func (f *secretFile) locked(do func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	do()
}

func (f *secretFile) configure(c *peer.Config) {
	knowing("")(c)
	c.Secret = func() (s peer.Secret) { f.locked(func() { s = f.read }); return s }
	c.Audit = func(_ context.Context, j peer.JoinRecord) { f.locked(func() { f.records = append(f.records, j) }) }
	c.RereadSecret = func(context.Context) error {
		f.mu.Lock()
		defer f.mu.Unlock()
		if f.content == "" {
			return errors.New("no such file")
		}
		f.read = f.content
		return nil
	}
	c.MayJoin = func(_ context.Context, sum string) error {
		f.mu.Lock()
		defer f.mu.Unlock()
		if sum == f.revoked {
			return peer.ErrSecretWrong
		}
		return nil
	}
}

func TestEachJoinReadsTheSecretAndIsAudited(t *testing.T) {
	first, second, third := peer.Secret(rand.Text()), peer.Secret(rand.Text()), peer.Secret(rand.Text())
	f := &secretFile{content: second, read: first}
	a := newNode(t, t.TempDir(), "a.disk1", f.configure)
	join := func(secret peer.Secret) error {
		_, err := peer.JoinKnowing(t.Context(), strangers(a.at.Address), secret, applicant(), sentinels()...)
		return err
	}
	if err := join(first); !errors.Is(err, peer.ErrSecretWrong) {
		t.Errorf("with the replaced secret: %v", err)
	}
	f.locked(func() { f.content = third })
	if err := join(third); err != nil {
		t.Errorf("with a secret that the node has not read yet: %v", err)
	}
	f.locked(func() { f.revoked = third.Sum() })
	if err := join(third); !errors.Is(err, peer.ErrSecretWrong) {
		t.Errorf("with a revoked secret: %v", err)
	}
	f.locked(func() { f.revoked, f.content = "", "" })
	if err := join(third); err == nil {
		t.Error("a node has joined although the secret is unreadable")
	}
	f.locked(func() {
		joined := slices.IndexFunc(f.records, func(j peer.JoinRecord) bool { return j.Err == nil })
		if joined != 1 || f.records[0].By != "cluster-secret" || f.records[1].Name != "n" || f.records[1].From == "" {
			t.Errorf("audit records %+v, want a refusal and a join", f.records)
		}
	})
}
