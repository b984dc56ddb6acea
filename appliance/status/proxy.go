package status

import (
	"strings"

	"skerry.dev/skerry/appliance/api/problem"
	"skerry.dev/skerry/appliance/outbound"
)

// proxies returns the addresses of the outgoing proxies, by the names of their variables.
func proxies() map[string]string {
	all := map[string]string{}
	for _, p := range outbound.Proxies() {
		if p.Address != "" {
			all[p.Variable] = p.Address
		}
	}
	return all
}

func proxyProblems() []problem.Problem {
	return problem.ProxyInvalid.If(strings.Join(outbound.ProxyWarnings(), "; "))
}
