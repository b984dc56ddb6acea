// Package results stores the output of one match, and searches it without loading it. Only the list of images is in
// memory. A [Segment] is a directory whose files never change:
//
//	text              lists of strings, each string after its length as a varint
//	vulnerabilities   text (ID, title, URL)
//	packages          three hashes of names, first finding, number of findings, text
//	findings          package, vulnerability, severity, text (fixed in, status, aliases)
//	ids               the hash of the ID of each finding
//	members           the packages of each image
//	images            one [Entry] for each image
//
// Rows consist of 32-bit words in little-endian order. A text is two words: its offset and its length. The files are
// not synced, because a match can repeat them; [Open] compares their checksum instead.
package results
