// Package exchange sends and receives layers as deltas, between two Skerry registries. A [Sender] answers requests of
// other registries, and a [Receiver] plans and ends the downloads of this one.
//
//	GET /v2/                              Skerry-Deltas: 1, the format; a receiver asks only if it has the same
//	GET /v2/REPO/blobs/NEW?deltas=1&old=A,B
//	    202, Retry-After                  the delta is being made
//	    200, Skerry-Delta-Old: A, ETag    the delta from A, with its digest; Range and If-Range continue it
//	    200                               the whole layer
//
// The parameter old has a short list of up to four layers, the best first. A long list of five to seven layers may
// follow, which replaces the short one.
//
// A delta is only a shorter way: after any failure, the whole layer comes. Deltas are unfinished uploads on the disk of
// a node, so the metadata does not know them, and a full disk purges them. See ADR 91.
package exchange
