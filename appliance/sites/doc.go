// Package sites has what a centre and its sites share. A centre is a registry that knows other registries, its sites. A
// rollout names images and selects sites. A revision is the images of a rollout at one time.
//
//	site ── Report ──▶ centre     what the site has, and what has failed
//	site ◀── State ─── centre     the revisions that the site must have, and the withdrawals
//	site ◀─ Revision ─ centre     names, tags, digests and sizes; the images come through /v2/
//	site ◀─── List ─── centre     the signatures and other attachments of these images
//
// The site always asks, and the centre never calls a site. No message depends on the way that it travels. An [Order]
// tells an old message from a new one without a clock. A [Judge] turns a report into a row of the table, in the same
// way at the centre and at the site.
//
// Package centre answers the sites, package agent applies a state at a site, and package node joins both to the other
// parts of a node. ADR 86 has the reasons.
package sites
