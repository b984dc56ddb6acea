package appliance

import (
	"skerry.dev/skerry/appliance/mirror/delta/child"
	"skerry.dev/skerry/appliance/mirror/delta/exchange"
)

// openDeltas opens the two ends of deltas: for the registries that pull from this one, and for its upstreams.
func (a *Appliance) openDeltas() {
	cfg := exchange.Config{
		Log: a.log, Meta: a.meta, Uploads: a.storage.Bytes(), Open: a.storage.OpenOnce, ReadBlob: a.storage.ReadBlob,
		Compare: a.storage.Comparer.Compare, Usage: a.storage.Usage, Fits: child.Fits,
	}
	a.sender, a.receiver = exchange.NewSender(cfg), exchange.NewReceiver(cfg)
}
