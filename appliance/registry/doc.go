// Package registry serves /v2/, the OCI distribution protocol. The metadata is in a [meta.Store], and the bytes are in
// a [blobstore.Store].
//
// # Two handlers, one repository
//
//	request ──▶ front ──────────────▶ repository ──▶ meta, blobs
//	              │ manifests, blobs,    ▲
//	              │ uploads, referrers,  │ as distribution.Repository
//	              │ tags, catalog, ping  │
//	              └─▶ distribution's App ┘
//
// The front parses the path once into a valid target, asks the [Authorizer], and calls one method of repository. The
// App of distribution uses the same type repository, so that there is only one implementation of pushes and deletes. In
// the tests, App serves all routes, and both handlers must give the same answers. ADR 1 has the reasons.
//
// # What a push promises
//
// A blob is answered with 201 after its bytes are synced and the metadata links it to the repository. Between the two
// steps, a pin keeps the garbage collector away. A manifest and all its tags are one command in the log. The command
// checks again that everything referenced is linked.
//
// An unfinished upload belongs to the actor and the repository that it was started with. For all others its ID is
// unknown. If the client gave the digest and the size of the blob at the start, it finds the upload again by them
// (staged.go), even after a restart.
//
// # Files
//
// The front also serves /files/, where the named layers of an artifact have plain URLs (files.go). It asks the same
// Authorizer and finds the manifest in the same way as for /v2/. Unlike /v2/, it never sends a byte of a blob that is
// still arriving, because firmware checks no digests. ADR 93 has the reasons.
//
// # What this package does not know
//
// The [Authorizer] knows who a caller is, and the [Cluster] knows how to reach other nodes. This package does not
// decide which content is kept.
//
// # Caveats
//
//   - Distribution finds its parts in process-wide maps, and logs to the standard logger of logrus. distribution.go
//     is the only file that touches them. If a process has several handlers, the log entries of App go to the logger
//     of the latest one.
//   - There is no time limit for a request body, but it must make progress. [Handler] ends a request whose body
//     brings less than 8 KiB in a minute. The server's ReadTimeout must be 0, because it would break long
//     uploads.
//   - The handler must see the path as the client sent it. [net/http.ServeMux] would clean the path and redirect.
package registry
