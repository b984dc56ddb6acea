package health

import (
	"slices"

	"skerry.dev/skerry/appliance/api"
)

func directories(all []api.LDAPStatus) (found []Finding) {
	for _, d := range all {
		switch {
		case d.Refused:
			found = append(found, Finding{
				Warning, "LDAPRefused", "The directory " + d.Name + " rejects the registry's bind credentials.", d.Problem,
			})
		case d.Away:
			found = append(found, Finding{
				Warning, "LDAPAway", "The directory " + d.Name + " cannot be used, so only tokens and cached logins work.",
				d.Problem,
			})
		case d.Problem != "" && !slices.Contains(d.Findings, d.Problem):
			found = append(found, Finding{Warning, "LDAPFails", "Logins with the directory " + d.Name + " fail.", d.Problem})
		}
		for _, text := range d.Findings {
			found = append(found, Finding{
				Warning, "LDAPCheck", "Some users or roles are out of sync with the directory " + d.Name + ".", text,
			})
		}
		if d.Insecure {
			found = append(found, Finding{
				Warning, "LDAPInsecure", "Passwords cross the network to the directory " + d.Name + " in clear text.",
				"Remove spec.insecure from ldap/" + d.Name + ".",
			})
		}
	}
	return found
}
