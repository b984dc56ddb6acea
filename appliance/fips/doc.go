// Package fips reports the FIPS 140-3 mode of the process, and the features in use that are outside the mode.
//
// The operator selects the mode with GODEBUG=fips140=on or fips140=only. With only, Go panics at an algorithm that is
// not approved. So all code that may reach such an algorithm goes through a [Feature] (ADR 125):
//
//	Feature.Run     a format prescribes the algorithm        runs in every mode
//	Feature.Check   the operator can choose a better key     an error with only
package fips
