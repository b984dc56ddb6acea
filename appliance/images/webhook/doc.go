// Package webhook sends events to other programs: each change of a tag, as an HTTP request to the URL of every Webhook
// object that wants it.
//
//	push, delete → history of the tag (package meta) → queue of the webhook → requests, in order
//
// Only the leader sends. It reads the changes from the histories of the tags, where they are anyway. So a push costs
// nothing more, with or without webhooks. A queue begins at a position in time. The position and all events that could
// not be delivered at once are stored in the metadata. So no event is lost if the leader changes or all nodes restart.
// An event can arrive twice, with the same id, if that happens between a delivery and its record.
//
// Events that a program refuses, or does not accept for long, become dead letters. They stay in the metadata until the
// user has them sent again. A program can ask for a pause, or say that it is gone. That is stored, too, so it binds the
// next leader.
//
// After each change of a webhook, the leader checks that it can connect to the endpoint (ADR 238). On request, it
// also sends a test event, which bypasses the queue.
package webhook
