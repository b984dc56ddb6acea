package auth

import (
	"strings"

	"skerry.dev/skerry/meta"
)

// An Action is a set of operations on a repository, with one bit for each.
type Action uint8

// The actions.
const (
	Pull       Action = 1 << iota // read manifests, blobs, tags, referrers
	Push                          // write manifests, blobs, tags
	Delete                        // delete manifests, tags, blobs
	Catalog                       // see the repository's name in lists
	Administer                    // use the whole control API; checked without a repository
	Scrape                        // read the metrics; checked without a repository
	Delegate                      // grant roles for repositories, and create robots for them

	everything = Pull | Push | Delete | Catalog | Administer | Scrape | Delegate
)

// MetricsRole is the role that only reads the metrics.
const MetricsRole = "registry-monitoring"

// A Role is a named set of actions.
type Role struct {
	Name    string
	Actions Action
	Summary string // a description for users
}

// Roles returns all roles that can be granted, strongest first. The roles for images are those of OpenShift.
func Roles() []Role {
	const see = Pull | Catalog
	return []Role{
		{"cluster-admin", everything, "everything; on * also the control API"},
		{"registry-admin", see | Push | Delete | Delegate, "pull, push, delete; grant roles and create robots"},
		{"registry-editor", see | Push | Delete, "pull, push, delete"},
		{"registry-viewer", see, "pull"},
		{"system:image-builder", see | Push, "pull, push"},
		{"system:image-pusher", see | Push, "pull, push"},
		{"system:image-puller", see, "pull"},
		{"system:image-pruner", Catalog | Delete, "list names, delete"},
		{MetricsRole, Scrape, "read the metrics; only on *"},
	}
}

// RoleActions returns the actions of a role, or 0 for an unknown name.
func RoleActions(name string) Action {
	for _, r := range Roles() {
		if r.Name == name {
			return r.Actions
		}
	}
	return 0
}

// roleNames returns the names of all roles, for an error message.
func roleNames() string {
	var names []string
	for _, r := range Roles() {
		names = append(names, r.Name)
	}
	return strings.Join(names, ", ")
}

// Administers reports whether a binding lets its subject administer the registry.
func Administers(b meta.Binding) bool { return b.On == "*" && RoleActions(b.Role)&Administer != 0 }

// CreatesTokens reports whether a role lets a user create tokens that are not personal.
func CreatesTokens(role string) bool { return RoleActions(role)&Delegate != 0 }
