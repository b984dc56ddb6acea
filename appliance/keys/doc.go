// Package keys replaces the keys of a running registry.
//
//	request ──▶ rotate ──▶ first phase ──▶ advance ──▶ next phase ──▶ …
//	                        the leader ──▶ advance
//
// Each kind of key stores its state in a secret, and each phase is one [meta.Store.SwapSecrets]. That command compares
// the entire stored value. So the request and the leader may both advance a rotation, and a crash needs no handling:
// the next leader continues from the stored phase (ADR 146).
//
// The rotation after a compromise replaces all keys, in the order that lockout.go describes.
//
// The package decides when a key is made, used and dropped. The parts that use a key read it from the metadata.
package keys
