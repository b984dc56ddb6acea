package api

// FIPSStatus is the FIPS 140-3 mode of one node.
type FIPSStatus struct {
	Mode   string `json:"mode"`   // off, on or only
	Module string `json:"module"` // the version of Go's cryptographic module; "latest" is not validated
	// Outside lists the features in use whose cryptography is outside the mode. It is absent if the mode is off.
	Outside []string `json:"outside,omitempty"`
}
