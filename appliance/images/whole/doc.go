// Package whole checks that a client could pull an image completely, while no other registry answers.
//
// A [Checker] follows an index to its images, and an image to its blobs. It asks no upstream and changes nothing. It
// checks that each blob exists with its size, but not its bytes: that is the work of a scrub. It knows no permissions.
// An [Inventory] is a faster and stricter check for many images of one repository.
package whole
