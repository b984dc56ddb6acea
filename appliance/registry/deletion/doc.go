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
// A Run checks each item again, and its command fails if the item has changed since that check. So a push or a new
// index spares an image. A [Watch] also spares the images that are pulled during a job. If an index arrives after the
// deletion of a part, [Recall] brings back the part, unless a user has asked to delete it.
//
// The package does not know who may delete; the caller must check that.
package deletion
