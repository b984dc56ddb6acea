package promises_test

import (
	"encoding/json"
	"strings"
)

// This file has what the stored data contains from release 1.3.0 on.

const (
	disabledName = "oidc/dex:eve@example.org"
	syncedUser   = "kim:change-this-now"
)

// syncedObjects are the members of the set main. The user lee is deleted by hand after the sync.
const syncedObjects = `
apiVersion: access.skerry.dev/v1
kind: User
metadata: {name: kim}
spec: {passwordHash: $2b$10$0yrgxe98NR/SYenjRKh7NuhxnSzrIdV8oEabFbzqdLrZapRe7SOCK}
---
apiVersion: access.skerry.dev/v1
kind: User
metadata: {name: lee}
spec: {passwordHash: $2b$10$0yrgxe98NR/SYenjRKh7NuhxnSzrIdV8oEabFbzqdLrZapRe7SOCK}
---
apiVersion: access.skerry.dev/v1
kind: Namespace
metadata: {name: shop}
spec: {title: Web shop}
`

// syncedRole is a member that a later sync prunes.
const syncedRole = `---
apiVersion: access.skerry.dev/v1
kind: RoleBinding
spec: {role: registry-viewer, subject: {kind: User, name: kim}, repositories: [team]}
`

// syncAndRotate leaves a set with an override, a disabled name without an account, and rotated keys.
func syncAndRotate(r *registry) {
	r.t.Helper()
	r.run(syncedObjects+syncedRole, "apply", "--set", "main", "-f", "-")
	r.run("", "user", "delete", "lee")
	r.run("", "user", "edit", disabledName, "--disable", "--external")
	r.run("", "key", "rotate", "token")
	r.run("", "key", "rotate", "centre")
}

// keyFingerprints returns the fingerprints of the rotated keys.
func keyFingerprints(r *registry) map[string]any {
	r.t.Helper()
	var keys []struct{ Name, Fingerprint string }
	if err := json.Unmarshal([]byte(r.run("", "key", "list", "-o", "json")), &keys); err != nil {
		r.t.Fatal(err)
	}
	all := map[string]any{}
	for _, k := range keys {
		if k.Name == "token" || k.Name == "centre" {
			all[k.Name] = k.Fingerprint
		}
	}
	return all
}

// syncAndRotationWork uses the set, the disabled name and the keys.
func syncAndRotationWork(r *registry) {
	r.t.Helper()
	const image = "/v2/team/app/manifests/latest"
	r.want(200, syncedUser, "GET", image, "", nil)
	r.run(syncedObjects, "apply", "--set", "main", "--prune", "-f", "-")
	r.want(403, syncedUser, "GET", image, "", nil)
	r.want(401, "lee:change-this-now", "GET", image, "", nil)

	r.run("", "user", "edit", disabledName, "--enable")
	if users := r.run("", "user", "list"); strings.Contains(users, disabledName) {
		r.t.Errorf("the enabled name is still listed:\n%s", users)
	}
	r.run("", "key", "rotate", "token")
	r.run("", "key", "rotate", "centre")
}
