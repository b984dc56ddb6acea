// Package bundle carries images across an air gap. On one side it writes images from registries into files. On the
// other side it pushes the images from these files to a registry.
//
//	Create:  references ─▶ collect (manifests) ─▶ Index ─▶ writer ─▶ part-0001.tar, …, bundle.json
//	Load:    Source (a bundle, or another tool's archive) ─▶ blobs, each once ─▶ manifests with their tags
//
// The concatenated parts are one tar archive with an OCI image layout. The position of each byte is known before the
// first blob is fetched. So an interrupted [Creator.Create] resumes at the byte where it stopped, and [Loader.Load]
// reads only the blobs that the registry lacks. FORMAT.md has the details, and ADR 42 has the reasons.
package bundle
