// Package blocks implements skerry block, skerry unblock, and skerry show for a digest. It finds the digests that a
// name means, reports who uses them, and changes the Block objects (ADR 199). It denies nothing itself: package
// admission enforces the objects.
package blocks
