package promises_test

import "strings"

// This file has what the stored data contains from release 1.4.0 on.

const (
	returningUser = "max:change-this-now"
	privateLayer  = "pushed to a public repository by mistake"
)

const stayingObject = `
apiVersion: access.skerry.dev/v1
kind: Namespace
metadata: {name: depot}
spec: {title: Depot}
`

// returningObject is a user who is disabled by hand, and whose file is then removed.
const returningObject = `---
apiVersion: access.skerry.dev/v1
kind: User
metadata: {name: max}
spec: {groups: [dev], passwordHash: $2b$10$0yrgxe98NR/SYenjRKh7NuhxnSzrIdV8oEabFbzqdLrZapRe7SOCK}
`

// revokeLink leaves a layer that garbage collection has taken from one of its two repositories. It removes all deleted
// images, so it must run before the data has any.
func revokeLink(r *registry, admin string) {
	r.t.Helper()
	r.image(admin, "team/private", "v1", privateLayer)
	mistake := r.image(admin, "public/app", "mistake", privateLayer)
	r.want(202, admin, "DELETE", "/v2/public/app/manifests/"+mistake.Digest, "", nil)
	r.run("", "gc", "--now", "--yes")
}

// revokeCredentials leaves a renewed token, and a revocation that has outlasted its file.
func revokeCredentials(r *registry, secrets map[string]string) {
	r.t.Helper()
	created := r.run("", "token", "create", "renewed", "--expires", "never", "--role", "registry-viewer", "--on", "team")
	secrets["before-renewal"] = strings.TrimSpace(created)
	secrets["renewed"] = strings.TrimSpace(r.run("", "token", "renew", "renewed"))

	r.run(stayingObject+returningObject, "apply", "--set", "depot", "-f", "-")
	r.run("", "user", "edit", "max", "--disable")
	r.run(stayingObject, "apply", "--set", "depot", "--prune", "-f", "-")
}

// revocationsHold tries the revoked link and the revoked credentials.
func revocationsHold(r *registry, secrets map[string]string) {
	r.t.Helper()
	layer := describe("", []byte(privateLayer)).Digest
	r.want(404, "", "GET", "/v2/public/app/blobs/"+layer, "", nil)
	r.want(200, ann, "GET", "/v2/team/private/blobs/"+layer, "", nil)

	const image = "/v2/team/app/manifests/latest"
	r.want(401, "renewed:"+secrets["before-renewal"], "GET", image, "", nil)
	r.want(200, "renewed:"+secrets["renewed"], "GET", image, "", nil)

	r.run(stayingObject+returningObject, "apply", "--set", "depot", "-f", "-")
	r.want(401, returningUser, "GET", image, "", nil)
	r.run("", "user", "edit", "max", "--enable")
	r.want(200, returningUser, "GET", image, "", nil)
}
