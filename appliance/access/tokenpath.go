package access

import (
	"net/http"

	"skerry.dev/skerry/appliance/auth"
)

const (
	// tokenPathLevel is the level from which on all programs have the token service below /v2/.
	tokenPathLevel = 7
	// migrationTokenLevel is the level from which on they have the whole service at OpenShift's path.
	migrationTokenLevel = 17
)

// tokenPath returns the path of the token service. Any node may get the request, and during a migration also the
// integrated registry. So it is a path that all of them know.
func (a *Control) tokenPath() string {
	shared := a.Migrating != nil && a.Migrating()
	for _, n := range a.Cluster.Others() {
		if n.Level < tokenPathLevel {
			return "/token"
		}
		shared = shared && n.Level >= migrationTokenLevel
	}

	if shared {
		a.namedOpenShiftPath.Store(true)
		return auth.OpenShiftTokenPath
	}
	return auth.TokenPath
}

// OpenShiftToken serves [auth.OpenShiftTokenPath]. Clients remember a challenge, so the path remains the whole token
// service after a migration, until the node restarts.
func (a *Control) OpenShiftToken(w http.ResponseWriter, r *http.Request) {
	named := a.namedOpenShiftPath.Load() || a.tokenPath() == auth.OpenShiftTokenPath
	if named || r.Method != http.MethodGet {
		a.Authority.MigrationToken(w, r)
		return
	}
	a.Authority.OpenShiftToken(w, r)
}
