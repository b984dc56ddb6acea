package api

// PodsStatus has the problems of the registry's StatefulSet, each with its remedy. An absent field means no problem.
type PodsStatus struct {
	Held       string `json:"held,omitempty"`       // why drains and updates wait
	Updating   string `json:"updating,omitempty"`   // the next step of a rolling update
	Inactive   string `json:"inactive,omitempty"`   // why pods cannot be held or released
	Missing    string `json:"missing,omitempty"`    // the replicas that are not members
	OneMachine string `json:"oneMachine,omitempty"` // the machine that has a quorum of the voters
	OneZone    string `json:"oneZone,omitempty"`    // the zone that has a quorum of the voters
}
