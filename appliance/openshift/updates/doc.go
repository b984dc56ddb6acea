// Package updates is the update service for clusters of OpenShift. It offers only releases that are signed, and that
// are completely here.
//
//	UpdateGraph ─▶ View ─▶ releases: tagged, and signed by a key of the object
//	                │  └─▶ View.Check: components, blobs, sigstore signatures
//	                └────▶ graph data ─▶ release.Data.Answer ─▶ GET /api/upgrades_info/graph
//
// A [Service] answers the routes below [Prefix]. A [View] is the state of the registry at one time. The routes and
// skerry ready both use a View, so they cannot disagree.
//
// The routes are public, because the Cluster Version Operator has no credentials:
//
//	graph, v1/graph                     the graph; channel is required, arch and version are optional
//	graph-data                          the graph data, as a tar archive with gzip
//	signatures/sha256=HEX/signature-N   a valid GPG signature of a release; N is 1 to 9
//
// Each node computes alone, and only when it is asked. The package stores nothing, and asks no upstream. ADR 88 has the
// reasons.
package updates
