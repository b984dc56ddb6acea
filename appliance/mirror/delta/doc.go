// Package delta describes a compressed layer as a difference from another layer, so that its exact bytes can be
// rebuilt.
//
// Layers are tar archives in gzip. A small change of the content changes nearly all compressed bytes. So both layers
// are decoded into their content, and into the tokens (literals and matches) that the compressor chose.
//
//	new layer ─▶ blocks of tokens ─┬─▶ content: copies from the old content, differences, new bytes ─┐
//	old layer ─▶ content, tokens ──┴─▶ tokens: where they differ from a prediction ──────────────────┴▶ zstd
//
// The tokens of the old layer predict those of unchanged content. A model of the match finders of zlib and Go predicts
// the others. The Huffman codes are predicted from the tokens. Both sides run the same predictions, so a wrong
// prediction costs bits and never correctness. No particular version of a compressor is needed.
//
// [Make] writes a delta and [Apply] reads it. Their memory does not depend on the size of the layers, and their work is
// limited by that size, also for hostile input. The package knows no digests: the caller must verify the result.
//
// # Format
//
// A delta is "skd1", one byte for the search method, and frames. Numbers are varints as in encoding/binary. A frame has
// a flag for the last frame, the size of its content, and the number of its blocks. Six pairs of sizes follow, plain
// and packed, and then the six sections. A section with two different sizes is a zstd frame.
//
//	parts    triples: new bytes, copied bytes, change of the shift between both contents    align.go
//	runs     pairs: copied bytes that are as expected, and copied bytes that are not        refs.go
//	diff     the values to add to the bytes that are not as expected
//	new      the new bytes
//	blocks   for each block: its kind, its number of tokens, the variant of its codes       codes.go
//	tokens   the output of the range coder                                                  model.go
//
// Every prediction is part of the format, and so are the borders of the chunks in old.go. A change needs the next
// [Format]. Deltas are never stored for a later release, so a release knows only one format (ADR 91).
package delta
