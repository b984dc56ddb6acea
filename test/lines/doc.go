// Package lines tests that every job finishes on a bad line (I19).
//
// The table in table_test.go sets each way to move images against each fault of a line. It runs in make test, in fake
// time. The cache, the importer, the site's agent, bundles, the blob store and /v2/ are real, and TCP is not. Add a row
// for each new way, and a column for each new fault.
//
// The campaign has the tag lines. It runs the real program over the kernel's TCP, beside the previous release and
// skopeo:
//
//	make lines
//	make lines LINE=64k/import
package lines
