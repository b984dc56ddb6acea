// Package release knows the update graph of OpenShift, and selects releases from it by the rules of oc-mirror v2.
//
// [ParseGraph] reads what an update service answers for one channel and one architecture. [Select] returns the
// releases that a list of channels asks for, and the update path across these channels.
//
// [ReadData] reads the graph data of the vendor, and [Data.Answer] computes a graph from them. [Keys] check the GPG
// signatures of releases. A [Policy] says which sigstore signatures a release requires.
//
// The package uses no network and no files. The caller fetches the graphs. ADR 85 lists the differences from oc-mirror.
package release
