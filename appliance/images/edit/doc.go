// Package edit deletes, restores, tags, copies and moves images for people: many at once, by name or by pattern.
//
//	plan     names → repositories → tags and manifests; package deletion decides what goes
//	delete   one DELETE for each image, then the parts that no image needs any more, in pages
//
// An [Editor] is a client of the registry in the same process. Each image goes through the handler for /v2/ with the
// credentials of the caller. So roles, the image policy, the read-only mode and the audit log apply as they do to
// podman or skopeo. A push waits for one command at most, however many images are deleted.
package edit
