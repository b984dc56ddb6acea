package health

import (
	"maps"
	"slices"
)

func issuers(failures map[string]string) (found []Finding) {
	for _, url := range slices.Sorted(maps.Keys(failures)) {
		found = append(found, Finding{
			Warning, "OIDCFails", "Logins with the OIDC issuer " + url + " can fail.",
			"Check its URL, its CA and the network. This node cannot fetch its keys: " + failures[url],
		})
	}
	return found
}
