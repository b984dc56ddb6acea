// Package graph decides what belongs to an image. Copies, imports, mirrors, bundles and rollouts all call [Walk], so
// they deliver the same parts. One rule applies to every manifest, also to attachments:
//
//   - its configuration and its layers
//   - the entries of an index that pass the platform filter, with their BuildKit attestations
//   - its referrers, of any type
//   - the manifests under its [meta.AttachedTags]
//
// The subject of a manifest does not belong to it. A part that the source lacks is a [Gap]. A source that cannot be
// asked fails the walk (I15).
package graph
