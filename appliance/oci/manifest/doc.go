// Package manifest parses manifests, for pushes and for every reader. No other package decodes one, so the references
// that a push has checked are the references that readers follow.
//
//	Parse     a manifest that comes in: the rules of Read, and those of its media type
//	Read      a manifest of another registry or of a file, whatever its type
//	Stored    a manifest that the registry has already; it never fails
//	Skim      like Stored, for a manifest with thousands of layers, of which few are needed
//	Decode    the configuration of an image, or a list of descriptors
//
// A digest in a manifest is no permission (I7), and a size in a manifest is only a claim. This package opens no blobs;
// storage.Store.ReadBlob does.
package manifest
