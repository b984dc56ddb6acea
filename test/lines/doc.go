// Package lines tests that every job finishes on a bad line (I19).
//
// The table in table_test.go sets each way to move images against each fault of a line. It runs in make test, in fake
// time. The cache, the importer, the site's agent, bundles, the blob store and /v2/ are real, and TCP is not. Add a row
// for each new way, and a column for each new fault.
//
// The random test in laws_test.go combines several faults, also in fake time. Its names say what to repeat:
//
//	make waiting-model
//	go test ./test/lines -run Laws -v -args -mixes import,short,fast,none,layer,503,heads
//
// The campaign has the tag lines. It runs the real program over the kernel's TCP, beside the previous release and
// skopeo:
//
//	make lines
//	make lines LINE=64k/import
package lines
