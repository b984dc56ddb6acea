// Package remote reads images from other registries: manifests and blobs, by their digests. A [Pusher] writes to them.
//
//	Client ─▶ for each login that fits the repository, and finally without a login:
//	            session ─▶ guard ─▶ the registry, its token service, and the hosts that it redirects to
//
// A [Keyring] knows which login is for which repository. A login is sent only to its registry, and to the token service
// that the registry names. It is never sent to hosts that these redirect to. A [Network] decides which addresses a
// registry may redirect to.
//
// If a registry answers that there were too many requests, the same login does not ask it for the same kind of object
// until the pause is over. Other logins and other kinds go on, because registries count them separately. An object that
// fails again and again is not requested for a while. A registry that cannot be reached, or whose login fails in that
// way, gets no requests at all for a while. An [Error] has the length of the pause.
//
// A [Job] works on several images at once with [Overlap]. The Client limits the concurrent requests of all jobs to one
// registry.
//
// Callers repeat requests with a [Retry]. File laws.go has the whole rule for waiting. The Client itself repeats
// only a part of a request: a token, a page of a list, or a blob that does not begin. [Client.Outage] tells since when
// a registry fails.
//
// Callers must not compare statuses to find out whether an object exists. [Nonexistent], [Missing] and [Absent] do
// that, and none of them is true for a rejected login.
//
// The package stores nothing that it reads. It compares manifests with their digests, but not blobs, which pass
// through. ADR 39 explains why it uses go-containerregistry.
package remote
