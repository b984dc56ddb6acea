package directory

import (
	"context"
	"maps"
	"slices"
)

// AwaitFlights returns when the logins that are at the directories have their answers.
func (d *Directories) AwaitFlights() {
	d.mu.Lock()
	all := slices.Collect(maps.Values(d.pendingLogins))
	d.mu.Unlock()
	for _, f := range all {
		<-f.done
	}
}

// Visit does once what the leader does at each interval.
func (d *Directories) Visit(ctx context.Context) {
	for _, p := range d.current().all {
		p.reconnectAndCheck(ctx, true)
	}
}
