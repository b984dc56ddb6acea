package nodesync

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"skerry.dev/skerry/appliance/nodeconfig"
	"skerry.dev/skerry/appliance/wait"
	"skerry.dev/skerry/kube"
)

// A pod gets the same signal for a restart, a drain and a removal. Only the API server can tell them apart, but a
// removal also deletes the pod's permissions. So the pod keeps watches open, which outlast its permissions (ADR 234).
//
//	When the pod stops                        Mirrors    CA and address
//	the DaemonSet exists, or that is unknown  are kept   are kept
//	the DaemonSet was deleted                 removed    are kept
//	the Service was also deleted              removed    removed

const (
	rewatchAfter = 5 * time.Second // after a watch has failed
	lastReadMax  = 3 * time.Second // for each object; all must fit into the pod's grace period of 30 s
	eventDelay   = time.Second     // kubelet's signal may be faster than the event of a watch
)

// cleanUpStep restores a machine without the DaemonSet and without the registry.
const cleanUpStep = "run skerry node-config --remove on this machine"

// A watchedObject has the last known state of an object.
type watchedObject struct {
	resource kube.Resource
	name     kube.Name
	seen     atomic.Bool // without this, a wrong name would look like a deletion
	deleted  atomic.Bool
}

// watchRemoval starts the watches. finish cleans the machine if the DaemonSet was deleted, and ends the watches.
func (s Syncer) watchRemoval(ctx context.Context) (finish func() error) {
	if s.DaemonSet.Name == "" {
		return func() error { return nil }
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	daemonSet := &watchedObject{
		resource: kube.Resource{Group: "apps", Version: "v1", Resource: "daemonsets"}, name: s.DaemonSet,
	}
	service := &watchedObject{resource: kube.Resource{Version: "v1", Resource: "services"}, name: s.object(serviceName)}
	var watches sync.WaitGroup
	watches.Go(func() { s.watch(ctx, daemonSet) })
	watches.Go(func() { s.watch(ctx, service) })

	return func() error {
		defer watches.Wait()
		defer cancel()
		if !s.wasDeleted(ctx, daemonSet) {
			s.Log.InfoContext(ctx, "files kept", "remedy", "if you have removed Skerry, "+cleanUpStep)
			return nil
		}
		if err := s.cleanUp(ctx, service); err != nil {
			return fmt.Errorf("cannot restore the machine's files: %w; %s", err, cleanUpStep)
		}
		return nil
	}
}

// watch keeps the state of an object current until ctx ends.
func (s Syncer) watch(ctx context.Context, o *watchedObject) {
	warned := false
	for {
		err := s.Cluster.WatchDeletion(ctx, o.resource, o.name, func(deleted bool) {
			o.deleted.Store(deleted)
			o.seen.Store(true)
			warned = false
		})
		pause := rewatchAfter
		if err == nil {
			pause = eventDelay
		} else if !warned && ctx.Err() == nil {
			s.Log.WarnContext(ctx, "cannot watch for a removal", "err", err)
			warned = true
		}
		if !wait.For(ctx, pause) {
			return
		}
	}
}

// wasDeleted reports whether the API server has confirmed the deletion of an object. An error confirms nothing.
func (s Syncer) wasDeleted(ctx context.Context, o *watchedObject) bool {
	if !o.seen.Load() {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, lastReadMax)
	defer cancel()
	deleted, err := s.Cluster.Deleted(ctx, o.resource, o.name)
	if err != nil {
		wait.For(ctx, eventDelay)
		return o.deleted.Load()
	}
	return deleted
}

// cleanUp removes the mirrors. It keeps the CA and the address while the registry's Service exists.
func (s Syncer) cleanUp(ctx context.Context, service *watchedObject) error {
	changes, err := s.Machine.WithdrawMirrors(nodeconfig.Site{Named: true}, s.Runtime)
	s.logChanges(ctx, changes)
	if !s.wasDeleted(ctx, service) {
		return err
	}
	changes, failed := s.Machine.Disconnect(s.host(), s.Runtime)
	s.logChanges(ctx, changes)
	return errors.Join(err, failed)
}
