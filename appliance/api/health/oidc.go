package health

import (
	"maps"
	"slices"

	"skerry.dev/skerry/appliance/api/problem"
)

func issuers(failures map[string]string) (found []problem.Problem) {
	for _, url := range slices.Sorted(maps.Keys(failures)) {
		found = append(found, problem.OIDCFails.New(
			"Check its URL, its CA and the network. This node cannot fetch its keys: "+failures[url]).About(url).
			Titled("Logins with the OIDC issuer "+url+" can fail."))
	}
	return found
}
