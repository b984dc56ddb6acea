// Package images is the wing that shows and changes what the registry holds, outside the distribution protocol. It has
// no code of its own. The command line, the console and the control API all use these packages, so one rule holds for
// all.
//
//	catalog  lists repositories, tags and history, in pages
//	edit     tags, copies, deletes and undeletes, with the checks that a client of the registry passes
//	blocks   blocks and unblocks images, and reports who uses them
//	whole    checks that an image is here with all its blobs
//	webhook  sends the changes to other programs
package images
