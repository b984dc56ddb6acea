// Package oci has the parsers for the formats of the Open Container Initiative. It has no code of its own. Every way
// into the registry uses the same parser, so no way can accept what another one refuses.
//
//	manifest  reads manifests and indexes, and finds what they refer to
//	graph     finds everything that belongs to an image
//	naming    cleans the names of registries and images, and checks patterns for them
//	payload   reads the components of a release image of OpenShift
//	ocitest   builds images for tests
package oci
