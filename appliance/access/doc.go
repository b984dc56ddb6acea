// Package access decides who may use the registry, and records what they do.
//
// It puts package auth in front of the registry and the control API. Package auth verifies credentials, and knows what
// each role allows. This package keeps accounts, tokens and roles in the metadata, and writes the audit log.
//
//	imagepolicy  decides which images may come in, by their signatures
package access
