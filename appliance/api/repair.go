package api

import "time"

// A RepairStatus describes the repair of the metadata of one node.
type RepairStatus struct {
	// Pending is set while the node runs without its metadata. Most other fields of the [Status] are unknown then.
	Pending bool `json:"pending,omitempty"`
	// Last is the last completed repair.
	Last *Repair `json:"last,omitempty"`
	// NoSpare is why a single node lacks the spare copy that a repair would need.
	NoSpare string `json:"noSpare,omitempty"`
}

// A Repair is a completed repair of the metadata.
type Repair struct {
	Time   time.Time `json:"time"`   // when the repair was completed
	Cause  string    `json:"cause"`  // the error that made the repair necessary
	Source string    `json:"source"` // for example "the spare copy"
}
