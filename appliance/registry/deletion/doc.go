// Package deletion has the rules for deleting and restoring images. The registry API, the commands, the console, image
// streams and retention all go through it:
//
//   - A manifest that an index lists is a part of that image, and cannot be deleted alone.
//   - An image takes along what nothing else needs: its platforms, its referrers, and the signatures under its attached
//     tags. They come back with the image.
//   - Protected tags stay, and so does everything that the Kubernetes cluster uses or that a [Keeper] names.
//
// A [Plan] decides for the manifests of one repository, and a [Run] carries it out. [Manifest] and [Run.Parts] do the
// same for the one manifest that a client names.
//
// The rules are checked before the commands are proposed, and not when they are applied. That is enough, because an
// index may be pushed without its parts: a deletion that overtakes the push of an index has the same result as an
// earlier one. [Recall] then brings back the parts that nobody has asked to delete.
//
// The package does not know who may delete; the caller must check that.
package deletion
