package peer

import "time"

// An Origin tells a registry from its restored copies, which have the same cluster ID and CA. All nodes of a registry
// have the same Origin. The zero value means unknown.
type Origin struct {
	Server   string    `json:"server"`             // of the first node, which may have been removed since
	Time     time.Time `json:"time"`               // when the first node was registered
	Restored bool      `json:"restored,omitempty"` // whether the first node began with a backup
}

// Differs reports whether o and other are known to be of different registries.
func (o Origin) Differs(other Origin) bool {
	return o.Server != "" && other.Server != "" && o.Server != other.Server
}

// Precedes reports whether the registry of o serves the clients if it meets the registry of other. A restore is an
// operator's decision, so the last one wins. A second founding is an accident, so the first one wins. The rule must not
// change, because nodes of different versions must agree.
func (o Origin) Precedes(other Origin) bool {
	switch {
	case o.Restored != other.Restored:
		return o.Restored
	case o.Time.Equal(other.Time):
		return o.Server < other.Server
	}
	return o.Time.After(other.Time) == o.Restored
}

// Postdated returns the origin that an unused registry announces. So each used registry precedes it, even for releases
// that do not know [Hello.Unused]. Unused registries keep their order.
func (o Origin) Postdated() Origin {
	const years = 1200 // the calendar repeats after 400 years
	o.Time = o.Time.UTC().AddDate(years, 0, 0)
	return o
}

// String describes the origin for messages.
func (o Origin) String() string {
	how := "founded "
	if o.Restored {
		how = "restored "
	}
	return how + o.Time.UTC().Format(time.RFC3339)
}
