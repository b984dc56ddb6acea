// Package imagestream synchronizes this registry's repositories with the ImageStreams of an OpenShift cluster. The
// repository team/app corresponds to the stream app in the namespace team.
//
//	push, delete ──▶ meta's outbox ──▶ sender ──▶ ImageStreamMapping, Image, ImageStreamTag
//	tag here     ◀── meta.FollowTag ◀── follower ◀── ImageStreams, watched
//	             ◀── Config.Import ◀── importer ◀─┘ for images in other registries
//
// Both directions follow one rule. The history of the stream is the order of events, and a push to this registry that
// has not reached the stream yet is newer than that history. So the last change that reaches the stream wins. A tag
// here follows the stream only if none of its changes waits in the outbox; the metadata checks that when it moves the
// tag. A tag is deleted here only if it was seen to be deleted in the stream. If it is merely missing there,
// neither side changes, and [Unlisted] reports it. It is sent again if the cluster was restored from a backup.
//
// Changes that the cluster refuses are set aside, and no longer count as newer than the stream. If the stream moves the
// tag afterwards, the refused change is dropped. A change whose attempts keep failing with any other error is set aside
// too, so that operators see the error. But it still counts as newer than the stream (ADR 32).
//
// A tag converges to the present state of its stream, whichever events were missed. If its image is missing, or the
// stream has no right to it (promotion.go), the tag keeps its image and is tried again. Nothing passes between a stream
// and the repository of an earlier project (package owner).
//
// Only one node runs the [Syncer] at a time. A message leaves the outbox when the cluster has accepted it, and the next
// node first checks which messages have arrived already. Every node has [Streams], [Pushes] and [Pulls].
package imagestream
