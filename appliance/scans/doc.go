// Package scans finds the images that have known vulnerabilities (ADR 124). Without a Scanner object it does nothing.
//
// One node scans, and the others forward their queries to it. That node lets a [scan.Worker] read each layer once, and
// match the inventories with the database. It keeps these files, which it can rebuild at any time:
//
//	layers/      the inventories
//	databases/   the unpacked database
//	results/     segments of package results
//	published    which database and which segments are in force; replaced by rename
//
// A query walks the metadata, and looks up each image in the segments. So a deleted image is gone immediately, and an
// image without a result is pending, never free of findings (I15). The allowlist is also applied by each query.
//
// Clients of a cache skip the layers that they have. The scanning node lets the cache fetch these (ADR 142).
//
// With a gate, the scanning node also stores verdicts in the metadata. Package admission reads them (ADR 197).
package scans
