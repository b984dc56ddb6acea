// Package owner ties repositories to the OpenShift project that filled them. Any user can create a project, even with
// the name of a deleted one. So a repository belongs to the UID of its namespace, and not to the name (ADR 128).
//
//	owned ── the name gets another UID ─┬─▶ retired: renamed, so that the new project starts empty
//	  ▲                                 └─▶ locked: it keeps its name, but the project's roles do not count
//	  └────────── an administrator adopts it ──────────┘
//
// Nothing here deletes an image. An error never changes an owner. Clusters without the API image.openshift.io have no
// owners.
package owner
