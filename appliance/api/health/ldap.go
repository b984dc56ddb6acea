package health

import (
	"slices"

	"skerry.dev/skerry/appliance/api"
	"skerry.dev/skerry/appliance/api/problem"
)

func directories(all []api.LDAPStatus) (found []problem.Problem) {
	for _, d := range all {
		switch {
		case d.Refused: // the part reports it
		case d.Away:
			found = append(found, problem.LDAPAway.New(d.Problem).About("ldap/"+d.Name).
				Titled("The directory "+d.Name+" cannot be used, so only tokens and cached logins work."))
		case d.Problem != "" && !slices.Contains(d.Findings, d.Problem):
			found = append(found, problem.LDAPFails.New(d.Problem).About("ldap/"+d.Name).
				Titled("Logins with the directory "+d.Name+" fail."))
		}
		for _, text := range d.Findings {
			found = append(found, problem.LDAPCheck.New(text).About("ldap/"+d.Name).
				Titled("Some users or roles are out of sync with the directory "+d.Name+"."))
		}
		if d.Insecure {
			found = append(found, problem.LDAPInsecure.New("Remove spec.insecure from ldap/"+d.Name+".").
				About("ldap/"+d.Name).Titled("Passwords cross the network to the directory "+d.Name+" in clear text."))
		}
	}
	return found
}
