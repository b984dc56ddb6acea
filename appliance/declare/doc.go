// Package declare sets up the registry from files: it compares documents with the registry, stores the differences, and
// exports the registry as documents (ADR 150). It has no store of its own. Users, tokens, roles, namespaces and tag
// rules are views of the records that commands change, and each change goes through the function of its command.
//
//	documents → items → a plan against one state → steps, in order, under a lock
//
// A sync belongs to a set. Each member of a set has a private record, with the fingerprints of the fields that people
// change in an emergency. A sync writes such a field only when its value in the file changes. The record outlasts
// pruning if it has a revocation, so that a revert is safe (ADR 165).
//
// A [Directory] syncs the files of the setting objects-dir, once all nodes have the same ones (ADR 151). A [JoinFile]
// makes the registry a site.
package declare
