package appliance

import (
	"bytes"
	"context"
	"net/http/httptest"
	"runtime"

	"skerry.dev/skerry/appliance/access"
	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/auth"
	"skerry.dev/skerry/appliance/declare"
	"skerry.dev/skerry/appliance/objects"
	"skerry.dev/skerry/meta"
	"skerry.dev/skerry/raft"
)

// A mortalLog ends the goroutine that proposes one entry too many. Only deferred calls follow, and these drop locks.
type mortalLog struct {
	node    *raft.Node
	left    int
	atLocks bool // the entries of locks count too; the next sync may then wait for ten seconds
}

func (m *mortalLog) Propose(ctx context.Context, command []byte) ([]byte, error) {
	isLock := bytes.Contains(command, []byte(meta.AccountsLock)) || bytes.Contains(command, []byte("tag-rules"))
	if isLock && !m.atLocks {
		return m.node.Propose(ctx, command)
	}
	if m.left--; m.left == -1 {
		runtime.Goexit()
	}
	return m.node.Propose(ctx, command)
}

// SyncAndDie runs a sync that is killed after it has written some entries to the log. It reports whether that happened.
func (a *Appliance) SyncAndDie(
	ctx context.Context, q api.SyncRequest, entries int, atLocks bool,
) (killed bool, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	log := &mortalLog{a.cluster.Node, entries, atLocks}
	store := meta.NewStore(a.meta.DB, log, meta.StoreConfig{Self: a.cluster.Self})
	forObjects, forAccess := a.objects.Config, a.access.Config
	forObjects.Meta, forObjects.Changed, forAccess.Meta = store, func(_, _ *objects.Effective) {}, store
	mortalObjects, mortalAccess := objects.New(forObjects), access.New(forAccess)
	mortalAccess.Audit, mortalAccess.Authority, mortalAccess.Directories = a.access.Audit, a.access.Authority,
		a.access.Directories
	syncer := declare.New(declare.Config{
		Log: a.log, Meta: store, Cluster: a.cluster, Objects: mortalObjects, Access: mortalAccess,
		SetTagRules: func(ctx context.Context, was string, rules []meta.TagRule, actor string) error {
			_, err := mortalObjects.SetTagRules(ctx, was, rules, actor)
			return err
		},
	})
	killed = true
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		err = syncer.Sync(httptest.NewRequestWithContext(ctx, "POST", "/", nil), q, auth.ActorLocal, func(api.Applied) {})
		killed = false
	}()
	<-ended
	return killed, err
}
