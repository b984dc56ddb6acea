package directory_test

import (
	"testing"

	"skerry.dev/skerry/appliance/auth"
)

// The binds that these tests count are those of corp.
func TestAPasswordGoesOnlyToTheDirectoryOfItsDomain(t *testing.T) {
	w := newWorld(t, "ann")
	partner := startServer(t, "ann", "bob")
	partner.change(func() {
		partner.others[""]["configurationNamingContext"] = "CN=Configuration"
		partner.others["CN=NB,CN=Partitions,CN=Configuration"] = attrs{"nCName": base, "nETBIOSName": "NB"}
	})
	w.configure("partner", partner, `["Works.test"]`)
	for _, domain := range []string{"nb", "works.test", "works", "partner"} {
		w.tries(domain+`\ann`, "right", auth.ErrBadCredentials, 0)
		w.tries(domain+`\bob`, "right", nil, 0)
	}
	w.reports(`NB\ann`, "corp has this name, too")
	w.tries(`example\bob`, "right", nil, 0) // both directories have this domain
	w.tries("bob@works.test", "right", nil, 0)
	w.tries(`corp\bob`, "right", auth.ErrBadCredentials, 0)
	w.tries(`unknown\bob`, "right", auth.ErrBadCredentials, 0)
	w.tries(`unknown\ann`, "right", nil, 1)
}

func TestAnUnknownDomainMayBelongToAnUnreachableDirectory(t *testing.T) {
	w := newWorld(t, "ann")
	partner := startServer(t)
	partner.change(func() { partner.down = true })
	w.configure("partner", partner, "[]")
	w.tries(`nb\ann`, "right", auth.ErrUnavailable, 0)
	w.tries(`example\ann`, "right", nil, 1)
	w.tries("ann", "right", nil, 1)
}
