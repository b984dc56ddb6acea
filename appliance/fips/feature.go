package fips

import (
	"crypto/fips140"
	"fmt"
	"slices"
	"sync"
)

// A Feature is a use of cryptography that is not approved, or not in the validated module. The status shows its text.
type Feature string

// Identifiers is the use of SHA-1 to derive a name, which protects nothing.
const Identifiers Feature = "SHA-1 in identifiers, not for security"

// hmacKeyMin is the length of the shortest approved HMAC key, in bytes.
const hmacKeyMin = 112 / 8

// used has the features as its keys.
var used sync.Map //nolint:gochecknoglobals // the mode also belongs to the process

// Used returns the features that this process has used in FIPS mode, sorted.
func Used() (all []string) {
	for feature := range used.Range {
		all = append(all, fmt.Sprint(feature))
	}
	slices.Sort(all)
	return all
}

// Note records that the feature is in use.
func (f Feature) Note() {
	if fips140.Enabled() {
		used.LoadOrStore(f, nil)
	}
}

// Run notes the feature, and lets do use any algorithm. Goroutines that do starts inherit this permission, so do must
// not open connections.
func (f Feature) Run(do func()) {
	f.Note()
	fips140.WithoutEnforcement(do)
}

// Check returns an error with the remedy if the mode is only. Otherwise it notes the feature.
func (f Feature) Check(remedy string) error {
	if fips140.Enforced() {
		return fmt.Errorf("%s, which fips140=only does not allow; %s", f, remedy)
	}
	f.Note()
	return nil
}

// CheckHMACKey is [Feature.Check] if a key of this length is too short. name describes the key, as in "a TSIG key".
func CheckHMACKey(name string, bytes int) error {
	if bytes >= hmacKeyMin {
		return nil
	}
	return Feature(name + " that is too short for HMAC").Check(fmt.Sprintf("use at least %d bytes", hmacKeyMin))
}
