// Package agent makes a registry the site of a centre. It joins, asks for its state, applies the state and reports.
//
// A pass applies the stored state as far as the images are here. Each stage may be repeated, also after a crash:
//
//  1. Withdrawn images go, with their tags.
//  2. A new tag appears as soon as its image is complete, with all attachments and their tags.
//  3. The existing tags of a rollout move or go in one log entry, when the whole revision is here and a window is open.
//  4. The images that only earlier revisions named go.
//
// A managed site also adopts equal local tags before these stages, and removes the images of former rollouts after
// them. If a download needs the space, it ends the grace of what it has removed.
//
// A pass uses no network. Beside it, a download fetches the images that the pass has found missing. The agent removes
// only images that a rollout has brought or adopted, and changes only tags that a rollout has changed last (I11).
// An immutable tag is left out of a removal. A move or a withdrawal of such a tag fails.
//
// Only the leader may call the methods of an [Agent], except those that say otherwise.
package agent
